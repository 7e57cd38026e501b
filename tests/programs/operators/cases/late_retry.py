"""Retries correctly, but only after 30 s."""

import time

from tiny import Failed, ensure, run


def reconcile(site):
    while True:
        try:
            return ensure(site, "/api/v1", "configmaps", data={"size": str(site["spec"]["size"])})
        except Failed:
            time.sleep(30)


run(reconcile)
