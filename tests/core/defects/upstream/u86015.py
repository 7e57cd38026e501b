"""A ReplicaSet is scaled up while its controller's watch is broken."""

from tests.core.defects.upstream.batch_support import Run, replica_set
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.failures import BreakWatch
from wavetank.model.cluster.users import Apply


def harm() -> str | None:
    sets = "replicaset-controller"
    run = Run(replica_set(1), edits=(replica_set(2),), controllers=(sets,))
    run.rounds(2)
    run.do(PassTime(310))
    run.rounds(1)
    run.do(BreakWatch(f"{sets}/ReplicaSet"), Apply("ReplicaSet default/web#2"))
    run.fill_watch_cache()
    run.rounds(5)
    if len(run.objects("Pod")) < 2:
        return "the ReplicaSet wants 2 replicas but still has 1 pod"
    return None
