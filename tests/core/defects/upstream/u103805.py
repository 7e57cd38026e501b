"""An assumed pod is deleted before its binding, after a second pod was found not to fit."""

from tests.core.defects.upstream.nodes_support import Run, pod
from wavetank.model.cluster.process_actions import Reconcile
from wavetank.model.cluster.users import DeletePod


def harm() -> str | None:
    run = Run(pod("a", cpu=1500), pod("b", cpu=1500))
    run.do(Reconcile("scheduler", "default/a"), Reconcile("scheduler", "default/b"))
    run.do(DeletePod("default/a"))
    run.rounds(12)
    assert run.pod("a") is None
    if not run.pod("b").spec.node_name:
        return "the pod is still pending two minutes after the only node became empty"
    return None
