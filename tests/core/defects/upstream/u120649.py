"""The response to a CronJob's Job creation is lost."""

from tests.core.defects.upstream.batch_support import Run, cron_job
from wavetank.model.client.flags import CRON_JOB_LOOKUP_FLAG
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.failures import LoseAnswer
from wavetank.model.cluster.process_actions import Reconcile
from wavetank.model.frozen_map import FrozenMap


def harm() -> str | None:
    cron = "cronjob-controller"
    fixed = FrozenMap({CRON_JOB_LOOKUP_FLAG: 1})  # otherwise anomaly T22 does the same harm
    run = Run(cron_job(concurrencyPolicy="Forbid"), controllers=(cron,), flags=fixed)
    run.do(PassTime(60), Reconcile(cron), LoseAnswer(cron))
    run.rounds(8)
    if len(run.objects("Job")) > 1:
        return "two Jobs are unfinished at once although concurrencyPolicy is Forbid"
    return None
