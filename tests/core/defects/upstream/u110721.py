"""A pod with a volume is force-deleted, and its healthy kubelet learns of that late."""

from tests.core.defects.upstream.nodes_support import (
    ATTACHER,
    BINDER,
    LIFECYCLE,
    Run,
    claim,
    pod,
    storage_class,
)
from wavetank.model.api.volume_attachment import volumes_attached_to
from wavetank.model.cluster.failures import BreakWatch
from wavetank.model.cluster.users import DeletePod


def harm() -> str | None:
    run = Run(
        storage_class(),
        claim("data"),
        pod("db", claim_name="data"),
        controllers=("scheduler", BINDER, ATTACHER, LIFECYCLE),
    )
    run.rounds(4)
    assert run.running("n1")
    run.do(BreakWatch("kubelet-n1/Pod@n1"), DeletePod("default/db", force=True))
    for _ in range(8):
        run.wait(60, "kubelet-n1", LIFECYCLE, ATTACHER)
    assert run.node("n1").status.ready == "True"
    if run.running("n1") and not volumes_attached_to(run.node("n1")):
        return "the volume was detached from a Ready node while a container still uses it"
    return None
