"""A node loses power, and the write that marks its pod not ready fails once."""

from tests.core.defects.upstream.nodes_support import LIFECYCLE, N1, N2, Run, pod
from wavetank.model.cluster.failures import CrashNode, RefuseWrite
from wavetank.model.cluster.process_actions import Reconcile, Send


def harm() -> str | None:
    run = Run(pod("web", node_name="n1"), nodes=(N1, N2), controllers=(LIFECYCLE,))
    run.rounds(2)
    assert run.pod("web").status.ready
    run.do(CrashNode("n1"))
    run.wait(10, "kubelet-n2", LIFECYCLE)
    run.wait(60, "kubelet-n2")
    run.deliver(f"{LIFECYCLE}/Lease")
    run.do(Reconcile(LIFECYCLE, "monitor"))
    run.do(Send(LIFECYCLE, "monitor"), RefuseWrite(LIFECYCLE, "monitor"))
    for _ in range(8):
        run.wait(10, "kubelet-n2", LIFECYCLE)
    assert run.node("n1").status.ready == "Unknown"
    if run.pod("web").status.ready:
        return "the pod is still Ready 80 seconds after its node became unreachable"
    return None
