"""A pod that does not match its node is created and deleted while the kubelet is down."""

from tests.core.defects.upstream.nodes_support import Run, pod
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.users import Apply, DeletePod
from wavetank.model.frozen_map import FrozenMap


def harm() -> str | None:
    run = Run(edits=(pod("web", node_name="n1", node_selector=FrozenMap({"pool": "web"})),))
    run.rounds()
    run.do(Crash("kubelet-n1"), Apply("Pod default/web"), DeletePod("default/web"))
    run.rounds(10)
    if run.pod("web") is not None:
        return "the rejected pod is still Terminating long after its grace period"
    return None
