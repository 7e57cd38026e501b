"""F4: an eviction checks the PodDisruptionBudget's status, which may be stale."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_pdb, web_replica_set

DEFECT = Anomaly(
    id="F4",
    name="pdb-stale-status",
    title="A PodDisruptionBudget's stale status does not show that one pod has failed, so the "
    "remaining healthy pod is evicted.",
    source="kubernetes/kubernetes issue 105326",
    model="kube",
    breaks=("eviction_leaves_pdb_minimum_ready",),
    holds=("eviction_decrements_disruptions_allowed",),
    faults="a pod that fails",
    config=minimal_config(
        web_replica_set(2),
        web_pdb(min_available=1),
        controllers=("replicaset-controller", "scheduler", "disruption-controller"),
        faults={"unwell pod": 1},
    ),
)
