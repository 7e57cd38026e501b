"""U119434: Pod failures that match an Ignore rule are retried without backoff."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U119434",
    name="job-ignored-failures-skip-backoff",
    title="Pod failures that match an Ignore rule are retried without backoff.",
    source="kubernetes/kubernetes pull 119434",
    model="kube",
    breaks=("job_replaces_failed_pods_with_backoff",),
    faults="a failing pod that matches an Ignore rule",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.job.pod_counts",
            "count_job_pods",
            "        failures,\n",
            "        tuple(pod for pod in failures if is_failure_counted(job, pod)),\n",
        ),
    ),
    is_benchmark=True,
)
