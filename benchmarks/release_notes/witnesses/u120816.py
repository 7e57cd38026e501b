"""One of two nodes stops renewing its Lease."""

from tests.core.defects.upstream.batch_support import Run
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.process_actions import CatchUp


def harm() -> str | None:
    lifecycle = "node-lifecycle-controller"
    run = Run(nodes=2, controllers=(lifecycle,))
    run.rounds(1)
    for _ in range(10):
        run.do(PassTime(10))
        run.attempt(*map(CatchUp, ("kubelet-n2", lifecycle, lifecycle, lifecycle)))
    added = {each.effect: each.time_added for each in run.get("Node", "n1").spec.taints}
    if added["NoExecute"] > added["NoSchedule"]:
        return "the NoExecute taint is added a period after the node became unreachable"
    return None
