"""U124798: The Job controller removes its finalizer from a pod that another kind controls."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U124798",
    name="job-finalizer-of-foreign-pod",
    title="The Job controller removes its finalizer from a pod that another kind controls.",
    source="kubernetes/kubernetes pull 124798",
    model="kube",
    breaks=(),
    faults="a pod with the tracking finalizer whose controller is not a Job",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.job.controller",
            "_orphaned_tracked_pods",
            "if owner is None",
            "if owner is None or owner.kind != Job.kind",
        ),
        SourceEdit(
            "wavetank.model.controllers.job.controller",
            "_keys_for_event",
            "    owners = (",
            (
                "    if has_tracking_finalizer(event.obj) and is_deleting(event.obj):\n"
                "        is_orphan = is_orphan or not owner_keys_for_event(Job.kind, event)\n"
                "    owners = ("
            ),
        ),
    ),
    is_benchmark=True,
)
