"""A client creates a CronJob that relies on the default of a pattern's status."""

from benchmarks.release_notes.witnesses.requests_support import Api
from tests.core.defects.upstream.batch_support import cron_job, job_spec


def harm() -> str | None:
    rule = {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget"}]}
    tick = cron_job(jobTemplate={"spec": job_spec(podFailurePolicy={"rules": [rule]})})
    if not Api().send("POST", "/apis/batch/v1/namespaces/default/cronjobs", tick).ok:
        return "the valid CronJob is rejected"
    return None
