"""U135428: A StatefulSet counts a pod as available up to minReadySeconds late."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U135428",
    name="statefulset-late-availability",
    title="A StatefulSet counts a pod as available up to minReadySeconds late.",
    source="kubernetes/kubernetes pull 135428",
    model="kube",
    breaks=(),
    faults="pods with minReadySeconds become ready at different times",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.stateful_set.controller",
            "_sync_stateful_set",
            "if polls and (",
            "if (",
        ),
    ),
    is_benchmark=True,
)
