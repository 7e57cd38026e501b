"""B2: ReplicaSet expectations expire after five minutes, even if the cache is still stale.

True of releases before Kubernetes 1.36, and of later ones with the feature gate
``StaleControllerConsistencyReplicaSet`` disabled.
"""

from wavetank.defects.defect import Anomaly
from wavetank.model.cluster.config import KubeConfig

DEFECT = Anomaly(
    id="B2",
    name="rs-expectations-ttl-overcreate",
    title="ReplicaSet expectations expire after five minutes, so a controller whose cache is still "
    "stale creates surplus pods.",
    source="kubernetes/kubernetes issue 129795",
    model="kube",
    breaks=("replicaset_creates_no_surplus_despite_cache_lag",),
    holds=("replicaset_creates_no_surplus_pods", "replicaset_converges_to_desired_replicas"),
    faults="a watch that stalls for more than five minutes",
    config=KubeConfig(stale_controller_consistency=False),
)
