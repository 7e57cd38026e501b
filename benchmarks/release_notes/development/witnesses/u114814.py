"""An ExternalName Service has a selector."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from tests.core.defects.upstream.batch_support import service


def harm() -> str | None:
    run = Cluster(
        service(type="ExternalName", externalName="example.com"),
        controllers=("endpoint-controller", "endpointslice-controller"),
    )
    run.rounds(2)
    if run.objects("Endpoints") or run.objects("EndpointSlice"):
        return "an ExternalName Service with a selector gets endpoints"
    return None
