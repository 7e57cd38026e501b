"""U118530: A manually triggered Job does not update its CronJob's lastSuccessfulTime."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U118530",
    name="manual-job-success-not-recorded",
    title="A manually triggered Job does not update its CronJob's lastSuccessfulTime.",
    source="kubernetes/kubernetes pull 118530",
    model="kube",
    breaks=(),
    faults="a Job of the CronJob that is not in status.active succeeds",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.cron_job.controller",
            "_sync_active_jobs",
            "    ends = (",
            (
                "    listed = {each.uid for each in status.active}\n"
                "    by_uid = {uid: job for uid, job in by_uid.items() if uid in listed}\n"
                "    ends = ("
            ),
        ),
    ),
    is_benchmark=True,
)
