"""A user deletes a Service's only EndpointSlice."""

from tests.core.defects.upstream.batch_support import Run, pod, service
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.users import DeleteObject


def harm() -> str | None:
    run = Run(
        service(), pod("a", nodeName="n1"), nodes=1, controllers=("endpointslice-controller",)
    )
    run.rounds(4)
    (only,) = run.objects("EndpointSlice")
    run.do(DeleteObject(f"EndpointSlice {key_of(only)}"))
    run.rounds(4)
    if not run.objects("EndpointSlice"):
        return "Service default/web has a ready pod but no EndpointSlice"
    return None
