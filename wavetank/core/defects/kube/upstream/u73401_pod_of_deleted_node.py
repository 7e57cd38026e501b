"""U73401: an unscheduled DaemonSet pod stays Pending forever after its node is deleted."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U73401",
    name="daemonset-pod-of-deleted-node",
    title="An unscheduled DaemonSet pod stays Pending forever after its node is deleted.",
    source="kubernetes/kubernetes pull 73401",
    model="kube",
    breaks=("daemonset_sync_creates_and_deletes_all_due_pods",),
    faults="a node is removed before its daemon pod is scheduled",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.daemon_set.planning",
            "plan_pod_placement",
            "if name not in known",
            "if False",
        ),
    ),
    is_benchmark=True,
)
