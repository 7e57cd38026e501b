# sites.py
from wavetank import Problem, adapter


@adapter("Site.example.com", terms={"replicas": "servers"})
def site(resource, inputs):
    if inputs.get("Service", resource.namespace, resource.name) is None:
        yield Problem("site-unreachable", "spec", "has no Service", "add one")
    labels = {"site": resource.name}
    pod = {"containers": [{"name": "web", "image": "nginx"}]}
    spec = {
        "replicas": resource.get("spec.servers", 1),
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": pod},
    }
    yield {"apiVersion": "apps/v1", "kind": "Deployment", "spec": spec}
