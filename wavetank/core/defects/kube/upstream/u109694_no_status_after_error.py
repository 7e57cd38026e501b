"""U109694: a StatefulSet's status is not updated while the creation of a pod fails."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U109694",
    name="statefulset-no-status-after-error",
    title="A StatefulSet's status is not updated while the creation of a pod fails.",
    source="kubernetes/kubernetes pull 109694",
    model="kube",
    breaks=("statefulset_and_daemonset_sync_updates_status",),
    faults="pod creation keeps failing",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.stateful_set.controller",
            "_sync_stateful_set",
            "if status != owner.status:",
            "if status != owner.status and (failed is None or failed.ok):",
        ),
    ),
    is_benchmark=True,
)
