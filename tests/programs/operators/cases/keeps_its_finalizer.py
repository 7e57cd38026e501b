"""Never removes its finalizer."""

from tiny import ensure, run, set_finalizers


def reconcile(site):
    if "deletionTimestamp" in site["metadata"]:
        return
    if not site["metadata"].get("finalizers"):
        set_finalizers(site, ["example.com/cleanup"])
    ensure(site, "/api/v1", "configmaps", data={"size": str(site["spec"]["size"])})


run(reconcile)
