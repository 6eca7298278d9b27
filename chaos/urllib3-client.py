"""Sends each request on stdin with urllib3, which resends it by itself, and prints the answer: urllib3-client.py CA"""

import json
import os
import sys
import threading

import urllib3

retries = urllib3.Retry(total=30, allowed_methods=None, status_forcelist=[503, 504], backoff_factor=0.02)
pool = urllib3.PoolManager(maxsize=8, ca_certs=sys.argv[1], retries=retries, timeout=2)


def send(number, method, url, body, headers):
    try:
        response = pool.request(method, url, body=body, headers=headers)
        is_replay = "Idempotent-Replayed" in response.headers
        answer = {"status": response.status, "text": response.data.decode(), "isReplay": is_replay}
    except urllib3.exceptions.HTTPError as error:
        answer = {"status": 0, "text": str(error), "isReplay": False}
    os.write(1, (json.dumps({"number": number, **answer}) + "\n").encode())


for line in sys.stdin:
    threading.Thread(target=send, kwargs=json.loads(line), daemon=True).start()
