"""A Service is deleted and recreated before the garbage collector runs."""

from tests.core.defects.upstream.batch_support import Run, pod, service
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import Apply, DeleteObject


def harm() -> str | None:
    slices = "endpointslice-controller"
    run = Run(
        service(), pod("a", nodeName="n1"), nodes=1, controllers=(slices, "garbage-collector")
    )
    run.rounds(3)
    run.do(DeleteObject("Service default/web"), Apply("Service default/web"), CatchUp(slices))
    run.rounds(4)
    if not run.objects("EndpointSlice"):
        return "Service default/web has a ready pod but no EndpointSlice"
    return None
