"""The node of a pod with an init container reboots."""

from tests.core.defects.upstream.nodes_support import Run, pod
from wavetank.model.api.pod import Container
from wavetank.model.cluster.failures import CrashNode
from wavetank.model.cluster.process_actions import Restart


def harm() -> str | None:
    run = Run(pod("web", init_containers=(Container("setup", "setup:1"),)))
    run.rounds(3)
    assert run.running("n1") == [("default/web", "main")]
    run.do(CrashNode("n1"), Restart("kubelet-n1"))
    run.catch_up("kubelet-n1")
    assert run.running("n1")
    if ("default/web", "main") in run.running("n1"):
        return "the main container runs in a new sandbox in which the init container never ran"
    return None
