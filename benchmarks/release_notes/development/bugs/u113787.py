"""U113787: A DaemonSet's status is not updated while the creation of a pod fails."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U113787",
    name="daemonset-no-status-after-error",
    title="A DaemonSet's status is not updated while the creation of a pod fails.",
    source="kubernetes/kubernetes pull 113787",
    model="kube",
    breaks=(),
    faults="pod creation keeps failing",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.daemon_set.controller",
            "reconcile",
            "    in_use = {",
            (
                "    if failed is not None:\n"
                "        return requeue_after_error(failed)\n"
                "    in_use = {"
            ),
        ),
    ),
    is_benchmark=True,
)
