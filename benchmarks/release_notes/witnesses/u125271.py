"""A pod whose probe names a host is created in a baseline namespace."""

from benchmarks.release_notes.witnesses.requests_support import Api
from tests.core.defects.upstream.batch_support import manifest, pod


def harm() -> str | None:
    api = Api()
    labels = {"pod-security.kubernetes.io/enforce": "baseline"}
    assert api.send(
        "POST", "/api/v1/namespaces", manifest("v1", "Namespace", "shop", {"labels": labels})
    ).ok
    web = pod("web", {"namespace": "shop"})
    web["spec"]["containers"][0]["readinessProbe"]["tcpSocket"]["host"] = "example.com"
    if api.send("POST", "/api/v1/namespaces/shop/pods", web).ok:
        return "the pod is admitted"
    return None
