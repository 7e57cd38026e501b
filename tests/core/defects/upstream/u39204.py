"""A user deletes the unfinished Job of a CronJob that forbids concurrent runs."""

from tests.core.defects.upstream.batch_support import Run, cron_job
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.users import DeleteObject


def harm() -> str | None:
    run = Run(cron_job(concurrencyPolicy="Forbid"), controllers=("cronjob-controller",))
    run.do(PassTime(60))
    run.rounds(1)
    (first,) = run.objects("Job")
    run.do(DeleteObject(f"Job {key_of(first)}"))
    run.rounds(1)
    run.do(PassTime(310))
    run.rounds(2)
    if not run.objects("Job"):
        return "five scheduled times passed without a Job, although none is running"
    return None
