"""A Job that belongs to a suspended CronJob, but was not created by it, succeeds."""

from tests.core.defects.upstream.batch_support import Run, cron_job, job
from wavetank.model.cluster.edit_operations import PatchObject
from wavetank.model.cluster.edits import ObjectPatch


def harm() -> str | None:
    owner = {"apiVersion": "batch/v1", "kind": "CronJob", "name": "tick", "controller": True}
    patch = ObjectPatch("Job", "default/work", {"metadata": {"ownerReferences": [owner]}})
    run = Run(
        cron_job(suspend=True),
        job(),
        nodes=1,
        controllers=("cronjob-controller", "job-controller", "scheduler"),
        patches=(patch,),
    )
    run.do(PatchObject(0, "default/work", patch.summary()))
    run.rounds(6)
    assert run.get("Job", "default/work").status.completion_time is not None
    if run.get("CronJob", "default/tick").status.last_successful_time is None:
        return "lastSuccessfulTime is not set"
    return None
