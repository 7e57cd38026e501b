"""T9: a CronJob is scheduled by its controller's clock, so a fast clock starts Jobs early."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import cron_job, minimal_config

DEFECT = Anomaly(
    id="T9",
    name="cronjob-clock-skew",
    title="A CronJob controller whose clock is ahead starts a Job early, and records a "
    "lastScheduleTime in the future.",
    source="pkg/controller/cronjob/utils.go",
    model="kube",
    breaks=("cronjob_never_starts_job_early",),
    holds=("cronjob_creates_one_job_per_scheduled_time",),
    faults="a clock jump",
    config=minimal_config(
        cron_job("tick", "* * * * *"),
        nodes=1,
        max_user_operations=0,
        faults={"skew clock": 1},
        controllers=("cronjob-controller",),
    ),
)
