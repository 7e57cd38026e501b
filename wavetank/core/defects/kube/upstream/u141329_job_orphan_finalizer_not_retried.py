"""U141329: A failed removal of the tracking finalizer from a deleted Job's pod is never retried."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U141329",
    name="job-orphan-finalizer-not-retried",
    title="A failed removal of the tracking finalizer from a deleted Job's pod is never retried.",
    source="kubernetes/kubernetes pull 141329",
    model="kube",
    breaks=("controller_requeues_on_error_not_on_success",),
    faults="a deleted Job and a rejected write",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.job.controller",
            "sync_job",
            "if not response.ok:",
            "if not response.ok and job is not None:",
        ),
    ),
    is_benchmark=True,
)
