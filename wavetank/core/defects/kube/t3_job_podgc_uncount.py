"""T3: a Job counts its finished pods only as long as they exist."""

from typing import Any

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.api.batch import Job, JobSpec
from wavetank.model.client.effects import Effect, Reconciled
from wavetank.model.client.view import View
from wavetank.model.cluster.config import KubeConfig, batch_job
from wavetank.model.controllers.job.legacy_tracking import sync_job_without_finalizers
from wavetank.model.program import Program


def count_existing_pods(
    view: View, job: Job, *, as_of_1_34: bool = False
) -> Program[Effect, Any, Reconciled]:
    """Sync the Job without finalizers, whichever release the controller follows."""
    del as_of_1_34
    return sync_job_without_finalizers(view, job)


DEFECT = Defect(
    id="T3",
    name="job-podgc-uncount",
    title=(
        "A Job counts its succeeded pods only while they exist, so deleting one lowers the count."
    ),
    source="kubernetes/kubernetes issue 78721",
    model="kube",
    breaks=(
        "job_succeeded_and_failed_never_decrease",
        "job_pod_has_tracking_finalizer_and_free_index",
    ),
    faults="none (a user deletes a finished pod)",
    replaces=(
        Replacement(
            "wavetank.model.controllers.job.controller",
            "manage_and_track_pods",
            count_existing_pods,
        ),
    ),
    config=KubeConfig(objects=(batch_job(JobSpec(parallelism=1, completions=2)),)),
)
