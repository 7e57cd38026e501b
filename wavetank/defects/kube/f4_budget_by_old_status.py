"""F4: an eviction checks the PodDisruptionBudget's status, which may be stale."""

from wavetank.defects.defect import Anomaly
from wavetank.variants.building_blocks import minimal_config, web_pdb, web_replica_set

DEFECT = Anomaly(
    id="F4",
    name="pdb-stale-status",
    title="A PodDisruptionBudget's stale status does not show that one pod has failed, so the "
    "remaining healthy pod is evicted.",
    source="kubernetes/kubernetes issue 105326",
    layer="kube",
    breaks=("an_eviction_leaves_enough_pods_ready",),
    holds=("an_eviction_is_paid_for",),
    faults="a pod that fails",
    config=minimal_config(
        web_replica_set(2),
        web_pdb(min_available=1),
        controllers=("replicaset-controller", "scheduler", "disruption-controller"),
        faults={"unwell pod": 1},
    ),
)
