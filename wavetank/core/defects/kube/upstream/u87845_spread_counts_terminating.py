"""U87845: Topology spread counts terminating pods, so the pods that remain exceed maxSkew."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U87845",
    name="scheduler-spread-counts-terminating",
    title="Topology spread counts terminating pods, so the pods that remain exceed maxSkew.",
    source="kubernetes/kubernetes pull 87845",
    model="kube",
    breaks=("scheduler_cycle_assumes_or_requeues_pod",),
    faults="a pod is scheduled while a matching pod terminates",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.spread",
            "_count_matching_pods",
            " and pod.metadata.deletion_timestamp is None",
            "",
        ),
    ),
    is_benchmark=True,
)
