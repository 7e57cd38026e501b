"""The response to a CronJob's Job creation is lost."""

from tests.defects.upstream.batch_support import Run, cron_job
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.failures import LoseAnswer
from wavetank.model.cluster.work import Reconcile


def harm() -> str | None:
    cron = "cronjob-controller"
    run = Run(cron_job(concurrencyPolicy="Forbid"), controllers=(cron,))
    run.do(PassTime(60), Reconcile(cron), LoseAnswer(cron))
    run.rounds(8)
    if len(run.objects("Job")) > 1:
        return "two Jobs are unfinished at once although concurrencyPolicy is Forbid"
    return None
