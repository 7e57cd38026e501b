"""A pod with a volume is force-deleted right after it has started."""

from tests.core.defects.upstream.nodes_support import (
    ATTACHER,
    BINDER,
    Run,
    claim,
    pod,
    storage_class,
)
from wavetank.model.api.volume_attachment import volumes_attached_to
from wavetank.model.cluster.users import Apply, DeletePod


def harm() -> str | None:
    run = Run(
        storage_class(),
        claim("data"),
        controllers=("scheduler", BINDER, ATTACHER),
        edits=(pod("db", claim_name="data"),),
    )
    run.rounds(2)
    run.do(Apply("Pod default/db"))
    run.catch_up("scheduler", ATTACHER, "kubelet-n1")
    assert run.running("n1")
    run.do(DeletePod("default/db", force=True))
    run.catch_up(ATTACHER)
    if run.running("n1") and not volumes_attached_to(run.node("n1")):
        return "the volume was detached from a healthy node while a container still uses it"
    return None
