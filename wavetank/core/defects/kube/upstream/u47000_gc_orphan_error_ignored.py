"""U47000: The garbage collector ignores a failure to orphan a dependent, and later deletes that
dependent.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U47000",
    name="gc-orphan-error-ignored",
    title="The garbage collector ignores a failure to orphan a dependent, and later deletes"
    " that dependent.",
    source="kubernetes/kubernetes pull 47000",
    model="kube",
    breaks=("gc_keeps_orphan_finalizer_until_dependents_updated",),
    faults="orphan deletion and a rejected write",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.garbage_collector",
            "_process_gc_finalizers",
            "if failed is not None:",
            "if False:",
        ),
    ),
    is_benchmark=True,
)
