"""U124798: The Job controller removes its finalizer from a pod that another kind controls."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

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
            "_uncounted_for_ever",
            "if owner is None",
            "if owner is None or owner.kind != Job.kind",
        ),
        SourceEdit(
            "wavetank.model.controllers.job.controller",
            "_keys",
            "    owners = (",
            (
                "    if is_tracked(event.obj) and is_deleting(event.obj):\n"
                "        is_orphan = is_orphan or not owner_key(Job.kind, event)\n"
                "    owners = ("
            ),
        ),
    ),
    is_benchmark=True,
)
