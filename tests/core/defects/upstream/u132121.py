"""Two pods become ready ten seconds apart, and another one fits on no node."""

from tests.core.defects.upstream.apps_support import REPLICA_SETS, Cluster, replica_set
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import is_available
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.containers import BecomeReady


def harm() -> str | None:
    run = Cluster(REPLICA_SETS, replica_set(5, min_ready_seconds=20))
    run.catch_up(3)
    first = next(pod for pod in run.all("Pod") if pod.spec.node_name)
    run.do(PassTime(10), BecomeReady(key_of(first)))
    run.catch_up(2)
    run.rounds(8)
    available = sum(is_available(pod, 20, run.plane.clock) for pod in run.all("Pod"))
    reported = run.web("ReplicaSet").status.available_replicas
    if reported != available:
        return f"availableReplicas is {reported}, but {available} pods have long been available"
    return None
