"""Creates a ConfigMap, but never updates it."""

from tiny import child, request, run, under


def reconcile(site):
    settings = child(site, data={"size": str(site["spec"]["size"])})
    request("POST", under(site, "/api/v1", "configmaps"), settings, allow=(409,))


run(reconcile)
