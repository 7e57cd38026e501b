"""U36196: An evicted pod counts as healthy while it is still ready, so its disruption is granted
again.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U36196",
    name="disruption-evicted-pod-counted-healthy",
    title="An evicted pod counts as healthy while it is still ready, so its disruption is "
    "granted again.",
    source="kubernetes/kubernetes pull 36196",
    model="kube",
    breaks=("eviction_decrements_disruptions_allowed",),
    faults="two evictions, with a budget sync between them",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.eviction",
            "prepare_budget_decrement",
            "status.disrupted_pods.set(pod.metadata.name, now)",
            "status.disrupted_pods",
        ),
        SourceEdit(
            "wavetank.model.controllers.pdb_status",
            "compute_pdb_status",
            " and not pod.terminating and pod.name not in disrupted",
            "",
        ),
    ),
    is_benchmark=True,
)
