"""U44058: Background deletion stops at a dependent whose kind orphans by default, such as a Job."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U44058",
    name="gc-background-does-not-cascade",
    title="Background deletion stops at a dependent whose kind orphans by default, such as a Job.",
    source="kubernetes/kubernetes pull 44058",
    model="kube",
    breaks=("gc_propagates_foreground_deletion",),
    faults="deletion of a CronJob that has a Job with pods",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.garbage_collector",
            "_propagation_policy",
            'else "Background"',
            "else None",
        ),
    ),
    is_benchmark=True,
)
