"""The controller misses the runs at minutes 1 and 2, and syncs at minute 3."""

from tests.core.defects.upstream.batch_support import Run, cron_job
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.process_actions import CatchUp


def harm() -> str | None:
    run = Run(
        cron_job(schedule="1,2 * * * *"),
        controllers=("cronjob-controller",),
        begins="2026-11-28T13:00:00Z",
    )
    run.do(PassTime(190), CatchUp("cronjob-controller"))
    last = run.get("CronJob", "default/tick").status.last_schedule_time
    if last and last // 60 % 60 not in (1, 2):
        return "a Job is started for a time that is not in the schedule"
    return None
