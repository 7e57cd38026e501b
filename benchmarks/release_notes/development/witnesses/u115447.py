"""An HTTP client creates an Ingress with both forms of its class."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from tests.core.defects.upstream.batch_support import manifest


def harm() -> str | None:
    spec = {
        "ingressClassName": "edge",
        "defaultBackend": {"service": {"name": "web", "port": {"number": 80}}},
    }
    ingress = manifest(
        "networking.k8s.io/v1",
        "Ingress",
        "web",
        {"annotations": {"kubernetes.io/ingress.class": "edge"}},
        spec=spec,
    )
    run = Cluster(manifest("v1", "Namespace", "default"))
    code, _ = run.http("POST", "/apis/networking.k8s.io/v1/namespaces/default/ingresses", ingress)
    if code != 201:
        return "an Ingress cannot name the same class in its annotation and in its spec"
    return None
