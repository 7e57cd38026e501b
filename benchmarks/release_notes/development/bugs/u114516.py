"""U114516: A Job replaces its failed pods without a backoff delay."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U114516",
    name="job-replaces-without-backoff",
    title="A Job replaces its failed pods without a backoff delay.",
    source="kubernetes/kubernetes pull 114516",
    model="kube",
    breaks=(),
    faults="a Job's pods keep failing",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.job.controller",
            "_scale_job_pods",
            "remaining_backoff_seconds(known.failures, known.last_failure, now)",
            "0",
        ),
    ),
    is_benchmark=True,
)
