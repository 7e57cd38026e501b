"""U94381: An unready pod cannot be evicted although its PodDisruptionBudget has enough healthy
pods.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U94381",
    name="disruption-unready-pod-not-evictable",
    title="An unready pod cannot be evicted although its PodDisruptionBudget has enough "
    "healthy pods.",
    source="kubernetes/kubernetes pull 94381",
    model="kube",
    breaks=("eviction_decision_follows_pdb",),
    faults="a drain of an unready pod, with no disruption allowed",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.eviction",
            "can_evict_unready_pod",
            "budget.status.current_healthy >= budget.status.desired_healthy > 0",
            "False",
        ),
    ),
    is_benchmark=True,
)
