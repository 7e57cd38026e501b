"""A Service's targetPort names a port of a sidecar."""

from benchmarks.release_notes.development.witnesses.support import Cluster, sidecar
from tests.core.defects.upstream.batch_support import pod, service


def harm() -> str | None:
    proxy = sidecar(ports=[{"name": "http", "containerPort": 8000}])
    run = Cluster(
        pod("a", initContainers=[proxy]),
        service(ports=[{"port": 80, "targetPort": "http"}]),
        controllers=("scheduler", "endpointslice-controller"),
    )
    run.rounds(3)
    if not any(each.ports for each in run.objects("EndpointSlice")):
        return "a Service does not resolve a named port of a sidecar"
    return None
