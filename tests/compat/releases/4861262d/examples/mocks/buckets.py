"""An operator that creates a cloud bucket for each Website, and a second one after a crash.

    wavetank hunt --operator examples/mocks/buckets.py examples/operator \
        --with examples/mocks/cloud.py --faults crash

The fix is to list the buckets first, or to send an idempotency token.
"""

import kopf
import requests


@kopf.on.create("websites")
def create_bucket(name, **_):
    response = requests.post("https://storage.example.test/buckets", json={"site": name}, timeout=5)
    response.raise_for_status()
