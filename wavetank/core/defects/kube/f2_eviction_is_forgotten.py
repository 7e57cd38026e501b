"""F2: an eviction is two writes, and a PodDisruptionBudget awaits the second for two minutes."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_pdb, web_replica_set

DEFECT = Anomaly(
    id="F2",
    name="pdb-disruptedpods-expiry",
    title="A PodDisruptionBudget stops counting a slow eviction after two minutes and allows "
    "another, and then the slow eviction completes.",
    source="pkg/controller/disruption/disruption.go: DeletionTimeout",
    model="kube",
    breaks=("pdb_counts_in_flight_evictions",),
    holds=("pdb_keeps_evicted_pod_in_disrupted_pods",),
    faults="an API server that takes minutes between two writes",
    config=minimal_config(
        web_replica_set(2),
        web_pdb(min_available=1),
        controllers=("replicaset-controller", "scheduler", "disruption-controller"),
    ),
)
