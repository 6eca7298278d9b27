"""A distributed lock over HTTP, using only the standard library. docs/reference/HTTP.md explains the rules."""

import collections
import contextlib
import http.client
import json
import math
import os
import random
import ssl
import sys
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
import uuid


# All Locks of a process share these, since a program may make a new Lock for each use.
_idle_connections = {}  # By process id and URL: a forked child must not use its parent's connections.
_learnt_urls = {}  # By the given URLs: when to ask again, and the addresses that a priest has named.


def _send(url, path, body, headers, timeout):
    """Sends a request over a connection that is kept for the next one. Returns the response and its body."""
    idle = _idle_connections.setdefault((os.getpid(), url), collections.deque(maxlen=8))
    parts = urllib.parse.urlsplit(url)
    while True:
        try:
            connection, is_kept = idle.pop(), True
            connection.sock.settimeout(timeout)
        except IndexError:
            kind = {"http": http.client.HTTPConnection, "https": http.client.HTTPSConnection}[parts.scheme]
            connection, is_kept = kind(parts.netloc, timeout=timeout), False
        try:
            connection.request("POST" if body else "GET", parts.path.rstrip("/") + path, body, headers)
            response = connection.getresponse()
            content = response.read()
        except BaseException as error:
            connection.close()
            # A priest closes idle connections. Each request of a Lock is safe to repeat.
            if is_kept and isinstance(error, (ConnectionError, ssl.SSLError)):
                continue
            raise
        if connection.sock:
            idle.append(connection)
        return response, content


def _send_by_proxy(url, path, body, headers, timeout):
    """Like _send, through the proxies of the environment. It keeps no connection."""
    try:
        response = urllib.request.urlopen(urllib.request.Request(url + path, body, headers), timeout=timeout)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response, response.read()


class Refused(Exception):
    """The cluster refused the request, and another priest would too. `code` is LOCKED or WRONG_SECRET, for example."""

    def __init__(self, error):
        super().__init__(error["message"])
        self.code = error["code"]

    def __reduce__(self):
        """Bypasses the constructor: pickle would pass it only the message, but it needs the whole error."""
        return type(self).__new__, (type(self), *self.args), vars(self)


class Unavailable(Exception):
    """No priest could serve the request for now. The message has the reason for each.

    `code` and `reason` are those of a priest's error, such as OVERLOADED and account-limit, or None if none answered.
    """

    def __init__(self, message, retry_after=0, is_untrusted=False, code=None, reason=None):
        super().__init__(message)
        self.retry_after, self.is_untrusted, self.code, self.reason = retry_after, is_untrusted, code, reason


class LockLost(Exception):
    """The lock was not renewed in time or was taken away, so somebody else may hold it. __cause__ says why."""


class _Turn:
    """A thread has the turn from __enter__ to __exit__, and only that thread asks the parliament for the lock.

    The first thread in the queue has the turn. A plain threading.Lock would starve the others, since it usually goes
    to the thread that has just released it.
    """

    def __init__(self):
        self._changed, self._queue = threading.Condition(), []

    def take(self, name, wait):
        me = threading.current_thread()
        with self._changed:
            if me in self._queue:
                raise RuntimeError(f"This thread has already entered the lock {name!r}, which is not reentrant.")
            try:
                self._queue.append(me)
                if not self._changed.wait_for(lambda: self._queue[0] is me, max(0, min(wait, threading.TIMEOUT_MAX))):
                    message = f"Another thread still holds or awaits the lock {name!r} after {wait} s."
                    raise Refused({"code": "LOCKED", "message": message})
            except BaseException:  # Also KeyboardInterrupt: a thread that stayed in the queue would block the others.
                self._queue.remove(me)
                self._changed.notify_all()
                raise

    def leave(self):
        with self._changed:
            del self._queue[0]
            self._changed.notify_all()


class _Grant:
    """The state of one acquisition. It is separate from Lock, so a late renewal cannot affect the next holder."""

    def __init__(self, lease, token, valid_until):
        self.lease, self.token, self.valid_until = lease, token, valid_until
        self.done, self.turn, self.pid = threading.Event(), None, os.getpid()
        self.failure = None  # Why the latest renewal has failed.


class Lock:
    """with Lock("http://127.0.0.1:4701", "nightly") as lock: ...

    Call lock.check() before each step of the work, and send lock.token along with what you write elsewhere.
    Threads may share a Lock, and then get it in order of arrival. It is not reentrant.

    urls is one address or a list of them. The Lock also learns those of the other priests. Requests carry the bearer
    token, so they go through the proxies of the environment (http_proxy, https_proxy) only with use_proxy=True.
    """

    # Seconds after which the next priest is asked, at most. A repeated request keeps its place in the lock's queue.
    request_timeout = 5.0
    # The longest pause before all priests are asked again, unless one has asked for more with Retry-After.
    pause = 0.5
    # How long a release is retried. If it fails, others have to wait until the TTL runs out.
    release_timeout = 10.0
    # How often the addresses of the priests are asked for, so that a program outlives the replacement of machines.
    learn_every = 60.0

    def __init__(self, urls, name, ttl=10.0, wait=60.0, bearer=None, use_proxy=False):
        self.urls = [urls] if isinstance(urls, str) else list(urls)
        self._given = tuple(self.urls)
        self.name, self.ttl, self.wait = name, ttl, wait
        self.headers = {"Authorization": f"Bearer {bearer}"} if bearer else {}
        self.headers["User-Agent"] = urllib.parse.quote(os.fsencode(os.path.basename(sys.argv[0]))) or "python"
        self.use_proxy = use_proxy
        # One queue of threads per process id: a forked child inherits its parent's queue, but not the threads in it.
        self._turns, self._grant = {}, None

    def __getstate__(self):
        """A copy, such as the one that multiprocessing sends to a worker, has the settings and holds nothing."""
        return {**vars(self), "_turns": {}, "_grant": None}

    def __enter__(self):
        end = time.monotonic() + self.wait
        turn = self._turns.setdefault(os.getpid(), _Turn())
        turn.take(self.name, self.wait)
        try:
            grant = self._wait_for_grant(end)
            threading.Thread(target=self._keep, args=[grant], daemon=True).start()
        except BaseException:
            turn.leave()
            raise
        grant.turn = turn
        self._grant, self.token = grant, grant.token
        return self

    def __exit__(self, kind, error, trace):
        try:
            if error is None:
                self.check()
        finally:
            if self._grant.pid == os.getpid():  # A forked child must not release its parent's lock.
                try:
                    self._release(self._grant)
                finally:
                    self._grant.turn.leave()

    def check(self):
        grant = self._grant
        if grant is None:
            raise LockLost(self.name)
        if grant.done.is_set() or time.monotonic() >= grant.valid_until:
            grant.done.set()
            raise LockLost(self.name) from grant.failure

    def _wait_for_grant(self, end):
        while True:
            key = uuid.uuid4().hex
            try:
                return self._until(end, lambda: self._acquire(key, end))
            except Refused as refusal:
                if refusal.code not in ("LOCKED", "LEASE_ENDED") or time.monotonic() >= end:
                    raise
            except BaseException as error:  # Such as KeyboardInterrupt. Hanging up would leave our place for a TTL.
                if not isinstance(error, Unavailable):
                    with contextlib.suppress(Refused, Unavailable):
                        self._release(self._until(time.monotonic() + self.pause, lambda: self._acquire(key, 0)))
                raise

    def _acquire(self, key, end):
        def wish():
            wait = max(0, min(end - time.monotonic(), 60))
            return {"name": self.name, "ttlMs": int(self.ttl * 1000), "waitMs": math.ceil(wait * 1000)}

        self._learn()
        sent_at, held = self._at_any(lambda url: self._ask(url, "lock", wish(), key))
        grant = _Grant(held["lease"], held["token"], sent_at + held["validMs"] / 1000)
        # The validity counts from when the request was sent, so little of it may be left after a slow answer.
        if grant.valid_until - time.monotonic() < self.ttl / 2:
            self._renew(grant)
        return grant

    def _release(self, grant):
        grant.done.set()
        end = time.monotonic() + min(self.ttl, self.release_timeout)
        with contextlib.suppress(Unavailable):  # The lease ends by itself.
            self._until(end, lambda: self._call("end", {"lease": grant.lease}))

    def _keep(self, grant):
        pause = self.ttl / 4
        while not grant.done.wait(pause):
            try:
                self._renew(grant)
                renewed_at, grant.failure = time.monotonic(), None
                self._learn()
                pause = max(0, renewed_at + self.ttl / 4 - time.monotonic())
            except Unavailable as failure:
                grant.failure = failure
                pause = min(self.pause, self.ttl / 4)  # The next renewal may still come in time.
            except Refused as refusal:
                grant.failure = refusal
                grant.done.set()

    def _renew(self, grant):
        sent_at, _ = self._call("renew", {"lease": grant.lease, "token": grant.token})
        grant.valid_until = sent_at + 0.8 * self.ttl

    def _learn(self):
        """Adds the addresses of the present priests to the given ones, and drops those of removed priests."""
        due, learnt = _learnt_urls.get(self._given, (-math.inf, []))
        if time.monotonic() >= due:
            _learnt_urls[self._given] = time.monotonic() + self.learn_every, learnt
            with contextlib.suppress(Refused, Unavailable):
                _, answer = self._call("priests", None)
                # The bearer token must not leave TLS.
                scheme = "https:" if any(url.startswith("https:") for url in self._given) else "http"
                learnt = [each["url"] for each in answer["priests"] if each["url"].startswith(scheme)]
                _learnt_urls[self._given] = time.monotonic() + self.learn_every, learnt
        self.urls = [url for url in dict.fromkeys([*self.urls, *learnt]) if url in self._given or url in learnt]

    def _until(self, end, attempt):
        """Repeats an attempt while no priest answers, a last time after `end`. Wrong certificates end it at once."""
        while True:
            began = time.monotonic()
            try:
                return attempt()
            except Unavailable as failure:
                if began >= end or failure.is_untrusted:
                    raise
                now = time.monotonic()
                again = max(now + failure.retry_after, began + random.uniform(self.pause / 2, self.pause))
                time.sleep(max(0, min(again, end) - now))

    def _call(self, route, arguments):
        return self._at_any(lambda url: self._ask(url, route, arguments))

    def _at_any(self, ask):
        """Tries each priest in turn. A priest that fails moves to the end of the list for later calls."""
        urls, failures = self.urls, []
        for at, url in enumerate(urls, 1):
            try:
                return ask(url)
            except Unavailable as failure:
                failures.append(failure)
                self.urls = urls[at:] + urls[:at]
        refusal = max(failures, key=lambda failure: (failure.code is not None, failure.retry_after), default=None)
        code, reason = (refusal.code, refusal.reason) if refusal else (None, None)
        raise Unavailable(
            (f"A priest answered {code}. " if code else "No priest answered. ") + "; ".join(map(str, failures)),
            max((failure.retry_after for failure in failures), default=0),
            all(failure.is_untrusted for failure in failures),
            code,
            reason,
        )

    def _ask(self, url, route, arguments, key=None):
        """Returns when the request was sent, and its answer. Without arguments, it is a GET."""
        timeout, headers = min(self.ttl / 4, self.request_timeout), self.headers
        if key:  # Taking a lock needs several round trips between the priests, however short the TTL is.
            timeout, headers = max(timeout, 1), {**headers, "Idempotency-Key": key}
        # With a deadline below our timeout, the priest reports why a request failed, such as an account's rate limit.
        body = arguments and json.dumps({**arguments, "deadlineMs": int(800 * timeout)}).encode()
        send, sent_at = _send_by_proxy if self.use_proxy else _send, time.monotonic()
        try:
            response, content = send(url, f"/v1/{route}", body, headers, timeout)
        except (OSError, http.client.HTTPException) as error:
            cause = error.reason if isinstance(error, urllib.error.URLError) else error
            is_untrusted = isinstance(cause, ssl.SSLCertVerificationError)
            raise Unavailable(f"{url}: {error}", is_untrusted=is_untrusted) from None
        error = {"code": None, "message": f"HTTP {response.status} {response.reason}"}  # A proxy sends no JSON.
        with contextlib.suppress(ValueError, LookupError, TypeError):
            if response.status == 200:
                return sent_at, json.loads(content)
            error = {**error, **json.loads(content)["error"]}
        if 300 <= response.status < 500:
            raise Refused(error)
        seconds = response.headers.get("Retry-After", "")
        retry_after = int(seconds) if seconds.isdecimal() else 0
        raise Unavailable(f"{url}: {error['message']}", retry_after, code=error["code"], reason=error.get("reason"))
