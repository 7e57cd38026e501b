"""After `size` changes, every update of the StatefulSet gets 422."""

from tiny import ensure, run


def reconcile(site):
    labels = {"app": site["metadata"]["name"]}
    storage = {"requests": {"storage": f"{site['spec']['size']}Gi"}}
    claim = {
        "metadata": {"name": "data"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": storage},
    }
    pod = {
        "metadata": {"labels": labels},
        "spec": {"containers": [{"name": "db", "image": "db:1"}]},
    }
    spec = {"selector": {"matchLabels": labels}, "template": pod, "volumeClaimTemplates": [claim]}
    ensure(site, "/apis/apps/v1", "statefulsets", spec=spec)


run(reconcile)
