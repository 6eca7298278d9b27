"""Takes a lock again and again, and prints when it has relied on it: lock-worker.py NAME TTL URL..."""

import contextlib
import json
import os
import sys
import time

from paxon_lock import Lock, LockLost

name, ttl, *urls = sys.argv[1:]
parent = os.getppid()
while os.getppid() == parent:
    with contextlib.suppress(LockLost), Lock(urls, name, float(ttl), wait=120, bearer=os.environ["TOKEN"]) as lock:
        checked = []
        with contextlib.suppress(LockLost):
            for _ in range(10):
                # Unlike time.monotonic() of older Pythons, this clock is the same in all processes.
                now = 1000 * time.clock_gettime(time.CLOCK_MONOTONIC)
                lock.check()
                checked.append(now)
                time.sleep(0.015)
        if checked:
            print(json.dumps({"token": lock.token, "from": checked[0], "to": checked[-1]}), flush=True)
