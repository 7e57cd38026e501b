"""A pod is created for a claim that only a finalizer keeps from being deleted."""

from tests.core.defects.upstream.nodes_support import (
    ATTACHER,
    BINDER,
    Run,
    claim,
    pod,
    storage_class,
)
from wavetank.model.cluster.users import Apply, DeleteObject


def harm() -> str | None:
    run = Run(
        storage_class(),
        claim("data", finalizers=("kubernetes.io/pvc-protection",)),
        controllers=("scheduler", BINDER, ATTACHER),
        edits=(pod("db", claim_name="data"),),
    )
    run.rounds()
    run.do(DeleteObject("PersistentVolumeClaim default/data"))
    run.rounds()
    run.do(Apply("Pod default/db"))
    run.rounds(2)
    if run.pod("db").spec.node_name:
        return "a pod was bound to a node although its claim was already being deleted"
    return None
