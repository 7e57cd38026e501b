"""A pod whose anti-affinity blocks a pending pod is deleted."""

from tests.core.defects.upstream.nodes_support import HOSTNAME, Run, pod
from wavetank.model.api.affinity import Affinity, PodAffinity, PodAffinityTerm
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.cluster.users import DeletePod
from wavetank.model.frozen_map import FrozenMap


def harm() -> str | None:
    term = PodAffinityTerm(LabelSelector(FrozenMap({"app": "web"})), HOSTNAME)
    loner = pod("loner", node_name="n1", affinity=Affinity(pod_anti_affinity=PodAffinity((term,))))
    run = Run(loner, pod("web"))
    run.rounds()
    assert not run.pod("web").spec.node_name
    run.do(DeletePod("default/loner"))
    run.rounds(12)
    assert run.pod("loner") is None
    if not run.pod("web").spec.node_name:
        return "the pod is still pending two minutes after the only node became empty"
    return None
