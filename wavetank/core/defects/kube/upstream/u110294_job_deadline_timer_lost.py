"""U110294: A Job is not requeued at its activeDeadlineSeconds, so its pods keep running."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U110294",
    name="job-deadline-timer-lost",
    title="A Job is not requeued at its activeDeadlineSeconds, so its pods keep running.",
    source="kubernetes/kubernetes pull 110294",
    model="kube",
    breaks=("job_ends_exactly_when_policy_requires",),
    faults="no pod event after the deadline",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.job.controller",
            "sync_job",
            "seconds_to_active_deadline(job, view.now), ",
            "",
        ),
    ),
    is_benchmark=True,
)
