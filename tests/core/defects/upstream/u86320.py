"""A pod is force-deleted and recreated while its kubelet is about to report a status."""

from tests.core.defects.upstream.nodes_support import Run, pod
from wavetank.model.cluster.process_actions import Reconcile, Send
from wavetank.model.cluster.users import Apply, DeletePod


def harm() -> str | None:
    run = Run(pod("web"))
    run.catch_up("scheduler")
    run.deliver("kubelet-n1/Pod@n1")
    run.do(Reconcile("kubelet-n1", "default/web"))
    run.do(DeletePod("default/web", force=True), Apply("Pod default/web"))
    run.do(Send("kubelet-n1", "default/web"))
    new = run.pod("web")
    assert not new.spec.node_name
    if new.status.phase != "Pending":
        return f"a pod that has no node yet is {new.status.phase}, with its predecessor's IP"
    return None
