"""A ReplicaSet adopts a pod while the garbage collector is about to delete it."""

from tests.core.defects.upstream.batch_support import Run, pod, replica_set
from wavetank.model.apiserver.requests import Delete
from wavetank.model.cluster.process_actions import CatchUp, Reconcile


def harm() -> str | None:
    collector, sets = "garbage-collector", "replicaset-controller"
    gone = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "old", "uid": "uid-old"}
    run = Run(replica_set(1), pod("a", {"ownerReferences": [gone]}), controllers=(collector, sets))
    run.do(Reconcile(collector))
    run.send(collector, until=Delete)
    run.do(CatchUp(sets))
    assert len(run.get("Pod", "default/a").metadata.owner_references) == 2
    run.send(collector)
    run.rounds(2)
    if run.get("Pod", "default/a") is None:
        return "pod default/a was garbage collected although a live ReplicaSet owned it"
    return None
