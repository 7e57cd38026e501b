"""U130333: The Job controller creates a pod for a Job that it has just finished."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U130333",
    name="finished-job-creates-pod",
    title="The Job controller creates a pod for a Job that it has just finished.",
    source="kubernetes/kubernetes pull 130333",
    model="kube",
    breaks=(),
    faults="the Job cache lags behind the pod cache",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.job.controller",
            "_track_finished_pods",
            "yield from update_job_memory(uid, has_ended=True)",
            "pass",
        ),
    ),
    is_benchmark=True,
)
