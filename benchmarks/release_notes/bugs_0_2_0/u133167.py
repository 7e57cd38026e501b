"""U133167: A preemptor stays unschedulable if its victims are gone before they are deleted."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U133167",
    name="preemptor-not-activated",
    title="A preemptor stays unschedulable if its victims are gone before they are deleted.",
    source="kubernetes/kubernetes pull 133167",
    model="kube",
    breaks=(),
    faults="the victims are deleted during asynchronous preemption",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.preempting",
            "_delete",
            "[] if response.ok else",
            "[] if response.ok or response.code == 404 else",
        ),
    ),
    is_benchmark=True,
)
