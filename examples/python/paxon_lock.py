"""A lock of a parliament, over HTTP and with the standard library alone. docs/reference/HTTP.md explains the rules."""

import contextlib
import http.client
import json
import threading
import time
import urllib.error
import urllib.request


class Refused(Exception):
    """An answer for which another attempt is of no use, such as LOCKED or WRONG_SECRET."""

    def __init__(self, error):
        super().__init__(error["message"])
        self.code = error["code"]


class Unavailable(Exception):
    """No priest could answer. The message has the reason for each."""


class LockLost(Exception):
    """Somebody else may have the lock."""


class Lock:
    """with Lock(["http://127.0.0.1:4701"], "nightly") as lock: ...

    Call lock.check() before each step of the work, and send lock.token along with what you write elsewhere.
    """

    # Proxies give up a silent request after a minute. A longer wait asks again, and so goes to the end of the queue.
    wait_per_request = 40.0
    # A frozen priest is as silent as one at which a request waits, so it must first show within this time that it runs.
    probe_timeout = 3.0
    # For each write that a priest makes for us. Besides its wait, a request for the lock takes up to three.
    step_deadline = 4.0

    def __init__(self, urls, name, ttl=10.0, wait=60.0, bearer=None):
        self.urls, self.name, self.ttl, self.wait = list(urls), name, ttl, wait
        self.headers = {"Authorization": f"Bearer {bearer}"} if bearer else {}

    def __enter__(self):
        sent_at, held = self._acquire()
        self.token, self._lease = held["token"], held["lease"]
        self._valid_until = sent_at + held["validMs"] / 1000
        # After a long wait little of that time may be left.
        if self._valid_until - time.monotonic() < self.ttl / 2:
            self._renew()
        self._done = threading.Event()
        threading.Thread(target=self._keep, daemon=True).start()
        return self

    def __exit__(self, kind, error, trace):
        try:
            if error is None:
                self.check()
        finally:
            self._done.set()
            try:
                self._call("end", {"lease": self._lease}, timeout=self.ttl / 4)
            except Unavailable:
                pass  # The lease ends by itself.

    def check(self):
        if time.monotonic() >= self._valid_until:
            self._done.set()
            raise LockLost(self.name)

    def _acquire(self):
        end = time.monotonic() + self.wait
        while True:
            wait = max(0, min(end - time.monotonic(), self.wait_per_request))
            wish = {"name": self.name, "ttlMs": int(self.ttl * 1000), "waitMs": int(wait * 1000)}
            try:
                return self._call("lock", wish, timeout=wait + 15)
            except Refused as refusal:
                if refusal.code != "LOCKED" or wait < self.wait_per_request:
                    raise

    def _keep(self):
        while not self._done.wait(self.ttl / 4):
            try:
                self._renew()
            except Unavailable:
                pass  # The next renewal may still come in time.
            except Refused:
                self._valid_until = float("-inf")
                return

    def _renew(self):
        sent_at, _ = self._call("renew", {"lease": self._lease, "token": self.token}, timeout=self.ttl / 4)
        self._valid_until = sent_at + 0.8 * self.ttl

    def _call(self, route, arguments, timeout):
        """Asks one priest after another. Returns when the request was sent that got an answer, and that answer."""
        urls, reasons = self.urls, []
        # With a deadline below our timeout we get an answer that says why, such as the limit of the account.
        arguments = {**arguments, "deadlineMs": int(min(0.8 * timeout, self.step_deadline) * 1000)}
        for at, url in enumerate(urls):
            request = urllib.request.Request(f"{url}/v1/{route}", json.dumps(arguments).encode(), self.headers)
            try:
                if route == "lock":
                    self._probe(url)
                sent_at = time.monotonic()
                with urllib.request.urlopen(request, timeout=timeout) as answer:
                    self.urls = urls[at:] + urls[:at]
                    return sent_at, json.load(answer)
            except urllib.error.HTTPError as answer:
                if answer.code < 500:
                    raise Refused(json.load(answer)["error"]) from None
                reasons.append(f"{url}: {answer}")
                with contextlib.suppress(OSError, http.client.HTTPException, ValueError, LookupError, TypeError):
                    reasons[-1] += f" ({json.load(answer)['error']['message']})"
            except (OSError, http.client.HTTPException) as error:
                reasons.append(f"{url}: {error}")
        raise Unavailable(f"No priest answered /v1/{route}. " + "; ".join(reasons))

    def _probe(self, url):
        request = urllib.request.Request(f"{url}/v1/openapi.json", method="HEAD")
        try:
            urllib.request.urlopen(request, timeout=self.probe_timeout).close()
        except urllib.error.HTTPError:
            pass  # Any answer will do.
