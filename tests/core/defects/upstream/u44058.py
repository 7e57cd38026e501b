"""A CronJob is deleted in the background while its Job has a pod."""

from tests.core.defects.upstream.batch_support import Run, cron_job
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.users import DeleteObject


def harm() -> str | None:
    controllers = ("cronjob-controller", "job-controller", "batch-garbage-collector")
    run = Run(cron_job(), controllers=controllers)
    run.do(PassTime(60))
    run.rounds(2)
    assert run.objects("Pod")
    run.do(DeleteObject("CronJob default/tick"))
    run.rounds(4)
    for left in run.objects("Pod"):
        return f"pod {key_of(left)} outlives the cascading deletion of its CronJob"
    return None
