"""A pod with a spread constraint is scheduled while its predecessor terminates."""

from tests.core.defects.upstream.nodes_support import N1, N2, ZONE, Run, pod
from wavetank.model.api.pod import TopologySpreadConstraint
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.cluster.users import Apply, DeletePod
from wavetank.model.frozen_map import FrozenMap


def harm() -> str | None:
    spread = (
        TopologySpreadConstraint(ZONE, label_selector=LabelSelector(FrozenMap({"app": "web"}))),
    )
    a, b, c = (pod(name, app="web", topology_spread_constraints=spread) for name in "abc")
    run = Run(a, b, nodes=(N1, N2), edits=(c, pod("other", cpu=800, node_name="n1")))
    run.rounds()
    assert [run.pod(name).spec.node_name for name in "ab"] == ["n1", "n2"]
    run.do(Apply("Pod default/other"), DeletePod("default/a"), Apply("Pod default/c"))
    run.rounds(2)
    assert run.pod("a") is None
    if run.pod("c").spec.node_name == "n2":
        return "zone-b has both pods and zone-a has none, although maxSkew is 1"
    return None
