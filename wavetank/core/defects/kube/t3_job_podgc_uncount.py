"""T3: a Job counts its finished pods only as long as they exist."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.api.batch import JobSpec
from wavetank.model.cluster.config import KubeConfig, batch_job
from wavetank.model.controllers.job.legacy_tracking import sync_job_without_finalizers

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
            sync_job_without_finalizers,
        ),
    ),
    config=KubeConfig(objects=(batch_job(JobSpec(parallelism=1, completions=2)),)),
)
