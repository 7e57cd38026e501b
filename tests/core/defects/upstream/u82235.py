"""A preemptor needs a whole node; the two pods of one node share a disruption budget."""

from tests.core.defects.upstream.nodes_support import N1, N2, Run, pod, priority_class
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.cluster.users import Apply
from wavetank.model.frozen_map import FrozenMap


def harm() -> str | None:
    selector = LabelSelector(FrozenMap({"app": "web"}))
    run = Run(
        priority_class("high", 100),
        PodDisruptionBudget(ObjectMeta("web"), PodDisruptionBudgetSpec(selector, min_available=1)),
        *(pod(name, cpu=1000, app="web", node_name="n1") for name in "ab"),
        *(pod(name, cpu=1000, node_name="n2") for name in "cd"),
        nodes=(N1, N2),
        controllers=("scheduler", "disruption-controller"),
        edits=(pod("big", cpu=2000, priority_class="high"),),
    )
    run.rounds(2)
    run.do(Apply("Pod default/big"))
    run.rounds(3)
    assert run.pod("big").spec.node_name
    if run.pod("a") is None and run.pod("b") is None:
        return "both pods of a budget with minAvailable 1 were preempted, although n2 has no budget"
    return None
