"""U129058: Pods that a nomination kept off a node are not requeued when it is removed."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U129058",
    name="scheduler-no-requeue-after-nomination",
    title="Pods that a nomination kept off a node are not requeued when it is removed.",
    source="kubernetes/kubernetes pull 129058",
    model="kube",
    breaks=(),
    faults="a nominated pod is deleted, or nominated for another node",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.queueing_hints",
            "does_pod_free_resources",
            " or event.old.spec.priority >= pod.spec.priority",
            "",
        ),
    ),
    is_benchmark=True,
)
