"""A ReplicaSet is deleted and recreated while the controller's pod informer lags."""

from tests.core.defects.upstream.apps_support import REPLICA_SETS, Cluster, replica_set
from wavetank.model.cluster.process_actions import Receive
from wavetank.model.cluster.users import Apply, DeleteObject


def harm() -> str | None:
    run = Cluster((*REPLICA_SETS, "garbage-collector"), replica_set(1))
    run.reconcile("replicaset-controller")
    run.do(DeleteObject("ReplicaSet default/web"), Apply("ReplicaSet default/web"))
    run.attempt(*[Receive("replicaset-controller/ReplicaSet")] * 4)
    run.rounds(6)
    if not run.all("Pod"):
        return "the recreated ReplicaSet has no pod after a minute"
    return None
