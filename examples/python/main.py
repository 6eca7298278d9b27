"""Three workers take coins out of one purse, and none is lost: python3 main.py http://127.0.0.1:4701 ..."""

import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from paxon_lock import Lock

purse = {"coins": 10}


def take_coin(_):
    with Lock(sys.argv[1:], "examples/purse", bearer=os.environ.get("TOKEN")) as lock:
        coins = purse["coins"]
        time.sleep(0.1)
        lock.check()
        purse["coins"] = coins - 1
        print(f"took one of {coins} coins")


with ThreadPoolExecutor() as workers:
    list(workers.map(take_coin, range(3)))
print(f"{purse['coins']} are left")
