"""B2: ReplicaSet expectations expire after five minutes, even if the cache is still stale.

No timer requeues the ReplicaSet: the surplus pods are created at its next event, such as the
controller's own status update. True of releases before Kubernetes 1.36, and of later ones with the
feature gate ``StaleControllerConsistencyReplicaSet`` disabled.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_replica_set

DEFECT = Anomaly(
    id="B2",
    name="rs-expectations-ttl-overcreate",
    title="ReplicaSet expectations expire after five minutes, so a controller whose cache is still "
    "stale creates surplus pods at the next event.",
    source="kubernetes/kubernetes issue 129795",
    model="kube",
    breaks=("replicaset_creates_no_surplus_despite_cache_lag",),
    holds=("replicaset_creates_no_surplus_pods", "replicaset_converges_to_desired_replicas"),
    faults="a watch that stalls for more than five minutes, and then an event",
    config=minimal_config(
        web_replica_set(1),
        nodes=0,
        warm_up=0,
        max_user_operations=0,
        faults={"break watch": 1},
        controllers=("replicaset-controller",),
        stale_controller_consistency=False,
    ),
)
