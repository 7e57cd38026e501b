"""The kubelet crashes after it reports a deleted pod as terminal."""

from tests.core.defects.upstream.batch_support import Run, pod
from wavetank.model.apiserver.requests import Delete
from wavetank.model.cluster.containers import StopContainer
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.process_actions import CatchUp, Reconcile
from wavetank.model.cluster.users import DeletePod


def harm() -> str | None:
    web = pod("web", {"finalizers": ["example.com/hold"]})
    run = Run(web, nodes=1, controllers=("scheduler",))
    run.rounds(3)
    run.do(
        DeletePod("default/web"),
        CatchUp("kubelet-n1"),
        StopContainer("default/web"),
        Reconcile("kubelet-n1"),
    )
    run.send("kubelet-n1", until=Delete)
    assert run.get("Pod", "default/web").status.phase in ("Succeeded", "Failed")
    run.do(Crash("kubelet-n1"))
    run.rounds(6)
    if run.get("Pod", "default/web").metadata.deletion_grace_period_seconds:
        return "the kubelet never sends the final deletion"
    return None
