"""Manifests of any number of small Services, and a count of the work that is spent on them."""

import sys
from collections import Counter
from contextlib import contextmanager

import yaml


def document(api_version, kind, name, **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def service(name, container=(), **pod):
    """Return a Deployment of two pods with these further fields, its Service and its budget."""
    labels = {"app": name}
    selector = {"matchLabels": labels}
    main = {
        "name": "main",
        "image": f"{name}:1",
        "resources": {"requests": {"cpu": "100m"}},
        "readinessProbe": {"tcpSocket": {"port": 80}},
        "lifecycle": {"preStop": {"sleep": {"seconds": 5}}},
        **dict(container),
    }
    template = {"metadata": {"labels": labels}, "spec": {"containers": [main], **pod}}
    spec = {"replicas": 2, "selector": selector, "template": template}
    budget = {"selector": selector, "maxUnavailable": 1}
    return [
        document("apps/v1", "Deployment", name, spec=spec),
        document("v1", "Service", name, spec={"selector": labels, "ports": [{"port": 80}]}),
        document("policy/v1", "PodDisruptionBudget", name, spec=budget),
    ]


def write(folder, documents):
    path = folder / "all.yaml"
    path.write_text(yaml.safe_dump_all(documents))
    return path


@contextmanager
def counting_calls(package):
    """Count the calls of each function in a package."""
    calls = Counter()

    def count(frame, event, _):
        if event == "call" and frame.f_globals.get("__name__", "").startswith(package):
            calls[frame.f_code.co_qualname] += 1

    previous = sys.getprofile()
    sys.setprofile(count)
    try:
        yield calls
    finally:
        sys.setprofile(previous)
