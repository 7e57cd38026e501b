"""An operator with leader election. With `keeps_working`, it only logs the loss of its Lease."""

import os
import sys
import threading
import time
from contextlib import suppress

from informers import run
from tiny import Failed, ensure, request

LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
SPEC = {"holderIdentity": str(os.getpid()), "leaseDurationSeconds": 1}
RETRY_S, ATTEMPTS = 0.2, 5


def acquire():
    """Wait until the Lease is free, or has not changed during several attempts."""
    seen = []
    while True:
        with suppress(Failed):
            seen.append(lease := request("GET", f"{LEASES}/sites", allow=(404,)))
            if lease is None:
                return request("POST", LEASES, {"metadata": {"name": "sites"}, "spec": SPEC})
            if seen.count(lease) > ATTEMPTS:
                return request("PUT", f"{LEASES}/sites", lease | {"spec": SPEC})
        time.sleep(RETRY_S)


def renew(lease):
    with suppress(Failed):
        while True:
            time.sleep(RETRY_S)
            lease["metadata"]["annotations"] = {"renewed": str(time.time())}
            lease = request("PUT", f"{LEASES}/sites", lease)
    print("leader election lost", flush=True)
    if "keeps_working" not in sys.argv:
        os._exit(1)


def reconcile(site):
    ensure(site, "/api/v1", "configmaps", data={"size": str(site["spec"]["size"])})


threading.Thread(target=renew, args=(acquire(),), daemon=True).start()
run(reconcile, "/api/v1/configmaps")
