"""U135325: A pending pod is not requeued when the pod whose anti-affinity blocked it is deleted."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U135325",
    name="scheduler-anti-affinity-hint",
    title="A pending pod is not requeued when the pod whose anti-affinity blocked it is deleted.",
    source="kubernetes/kubernetes pull 135325",
    model="kube",
    breaks=("scheduler_requeues_pod_once_it_fits",),
    faults="deletion of a pod with required anti-affinity",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.queueing_hints",
            "inter_pod_affinity_hint",
            "(pod, other), (other, pod)",
            "((pod, other),)",
        ),
    ),
    is_benchmark=True,
)
