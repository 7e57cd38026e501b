"""T8: concurrencyPolicy Forbid delays a CronJob run instead of skipping it."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import cron_job, minimal_config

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
        cron_job("tick", "* * * * *", concurrency_policy="Forbid"),
        nodes=1,
        max_user_operations=0,
        controllers=("cronjob-controller", "job-controller", "scheduler"),
    ),
)
