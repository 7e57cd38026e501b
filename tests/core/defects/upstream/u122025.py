"""A CronJob that keeps no successful Jobs completes one run."""

from tests.core.defects.upstream.batch_support import Run, cron_job
from wavetank.model.cluster.clock import PassTime


def harm() -> str | None:
    controllers = ("cronjob-controller", "job-controller", "scheduler")
    run = Run(cron_job(successfulJobsHistoryLimit=0), nodes=1, controllers=controllers)
    run.do(PassTime(60))
    run.rounds(5)
    assert any(each.kind == "Job" and each.obj.status.completion_time for each in run.writes)
    if run.get("CronJob", "default/tick").status.last_successful_time is None:
        return "a Job completed, but status.lastSuccessfulTime is unset"
    return None
