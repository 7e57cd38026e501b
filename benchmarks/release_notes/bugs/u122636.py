"""U122636: The PodScheduled condition of a gated pod has no lastTransitionTime."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U122636",
    name="gated-condition-without-time",
    title="The PodScheduled condition of a gated pod has no lastTransitionTime.",
    source="kubernetes/kubernetes pull 122636",
    model="kube",
    breaks=(),
    faults="a client creates a pod with scheduling gates",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.strategies",
            "apply_create_strategy",
            "last_transition_time=now",
            "last_transition_time=None",
        ),
    ),
    is_benchmark=True,
)
