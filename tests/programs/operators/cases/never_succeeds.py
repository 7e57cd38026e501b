"""Requests policy/v1beta1, which is not served, in every reconcile."""

from tiny import child, ensure, request, run, under


def reconcile(site):
    ensure(site, "/api/v1", "configmaps", data={"size": str(site["spec"]["size"])})
    budget = child(site, spec={"maxUnavailable": 1})
    request(
        "POST", under(site, "/apis/policy/v1beta1", "poddisruptionbudgets"), budget, allow=(409,)
    )
    ensure(site, "/api/v1", "services", spec={"ports": [{"port": 80}]})


run(reconcile)
