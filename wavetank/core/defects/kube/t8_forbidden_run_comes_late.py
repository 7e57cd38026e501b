"""T8: concurrencyPolicy Forbid delays a CronJob run instead of skipping it."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config
from wavetank.model.api.batch import CronJob, CronJobSpec, JobSpec, JobTemplate
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.cluster.config import batch_job

_EVERY_MINUTE_SPEC = CronJobSpec(
    "* * * * *", JobTemplate(spec=batch_job(JobSpec()).spec), concurrency_policy="Forbid"
)

DEFECT = Anomaly(
    id="T8",
    name="cronjob-forbid-late",
    title="With concurrencyPolicy Forbid, a blocked CronJob run is not skipped but starts off "
    "schedule, as soon as the previous Job ends.",
    source="kubernetes/kubernetes issues 57853 and 63371",
    model="kube",
    breaks=("cronjob_forbid_skips_overlapped_run",),
    holds=("cronjob_forbid_prevents_concurrent_jobs",),
    faults="none",
    config=minimal_config(
        CronJob(ObjectMeta("tick"), _EVERY_MINUTE_SPEC),
        nodes=1,
        max_user_operations=0,
        controllers=("cronjob-controller", "job-controller", "scheduler"),
    ),
)
