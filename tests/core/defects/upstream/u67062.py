"""The scheduler reserves a volume for a claim that the binder has not seen yet."""

from tests.core.defects.upstream.nodes_support import (
    ATTACHER,
    BINDER,
    Run,
    claim,
    pod,
    storage_class,
    volume,
)
from wavetank.model.cluster.failures import BreakWatch
from wavetank.model.cluster.users import Apply


def harm() -> str | None:
    run = Run(
        storage_class("kubernetes.io/no-provisioner", "WaitForFirstConsumer"),
        volume("disk", "Delete"),
        controllers=("scheduler", BINDER, ATTACHER),
        edits=(claim("data"), pod("db", claim_name="data")),
    )
    run.rounds()
    run.do(BreakWatch(f"{BINDER}/PersistentVolumeClaim"))
    run.do(Apply("PersistentVolumeClaim default/data"), Apply("Pod default/db"))
    run.catch_up("scheduler", BINDER, BINDER)
    run.rounds(4)
    if run.plane.object("PersistentVolume", "disk") is None:
        return "the volume was deleted although its claim exists, and the pod stays pending"
    assert run.running("n1")
    return None
