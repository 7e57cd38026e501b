"""A ReplicaSet is deleted with the Orphan policy, and the write to its pod fails once."""

from tests.core.defects.upstream.batch_support import Run, replica_set
from wavetank.model.cluster.failures import RefuseWrite
from wavetank.model.cluster.process_actions import Receive, Reconcile
from wavetank.model.cluster.rare_user_operations import DeleteWith


def harm() -> str | None:
    collector = "garbage-collector"
    run = Run(
        replica_set(1), controllers=(collector, "replicaset-controller"), rare_user_operations=True
    )
    run.rounds(2)
    run.do(DeleteWith("ReplicaSet default/web", "Orphan"))
    run.fill_watch_cache()
    run.do(Receive(f"{collector}/ReplicaSet"), Reconcile(collector), RefuseWrite(collector))
    run.send(collector)
    run.rounds(3)
    if not run.objects("Pod"):
        return "the pod was deleted although its owner was deleted with propagationPolicy=Orphan"
    return None
