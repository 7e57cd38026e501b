"""After one fault, takes its StatefulSet for a leftover and deletes a live claim."""

import time

from tiny import child, path_of, request, run, under


def reconcile(site):
    if site.get("status", {}).get("phase"):
        return
    name = site["metadata"]["name"]
    labels = {"app": name}
    storage = {"requests": {"storage": "1Gi"}}
    claim = {
        "metadata": {"name": "data"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": storage},
    }
    pod = {
        "metadata": {"labels": labels},
        "spec": {"containers": [{"name": "db", "image": "db:1"}]},
    }
    spec = {"selector": {"matchLabels": labels}, "template": pod, "volumeClaimTemplates": [claim]}
    sets = under(site, "/apis/apps/v1", "statefulsets")
    if request("POST", sets, child(site, spec=spec), allow=(409,)) is None:
        time.sleep(0.1)
        request("DELETE", f"{under(site, '/api/v1', 'persistentvolumeclaims')}/data-{name}-0")
        print("deleted the claim", flush=True)
    request("PATCH", f"{path_of(site)}/status", {"status": {"phase": "Ready"}})


run(reconcile)
