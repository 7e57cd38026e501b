"""A higher-priority pod takes part of the capacity that a preemptor is waiting for."""

from tests.core.defects.upstream.nodes_support import Run, pod, priority_class
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.users import Apply


def harm() -> str | None:
    run = Run(
        priority_class("medium", 10),
        priority_class("high", 100),
        pod("victim", cpu=1000),
        edits=(
            pod("preemptor", cpu=1500, priority_class="medium"),
            pod("urgent", cpu=750, priority_class="high"),
            pod("small", cpu=500),
        ),
    )
    run.rounds()
    run.do(Apply("Pod default/preemptor"))
    run.catch_up("scheduler", "scheduler")
    assert run.pod("preemptor").status.nominated_node_name == "n1"
    run.do(Apply("Pod default/urgent"))
    run.rounds(3)
    run.do(Apply("Pod default/small"))
    run.rounds(2)
    run.do(PassTime(310))
    run.rounds(2)
    if not run.pod("small").spec.node_name:
        return "a pod of 500m stays pending although the node has 1250m free"
    return None
