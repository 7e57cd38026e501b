"""U129301: A negative revisionHistoryLimit crashes the StatefulSet controller."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U129301",
    name="statefulset-negative-history-limit",
    title="A negative revisionHistoryLimit crashes the StatefulSet controller.",
    source="kubernetes/kubernetes pull 129301",
    model="kube",
    breaks=(),
    faults="a StatefulSet has a negative revisionHistoryLimit",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.stateful_set.controller",
            "_sync_stateful_set",
            "    live = [",
            (
                "    if owner.spec.revision_history_limit < 0:\n"
                '        raise IndexError("slice bounds out of range")\n'
                "    live = ["
            ),
        ),
    ),
    is_benchmark=True,
)
