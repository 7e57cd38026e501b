"""U122025: A CronJob does not record lastSuccessfulTime when successfulJobsHistoryLimit is zero."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U122025",
    name="cronjob-last-success-not-recorded",
    title="A CronJob does not record lastSuccessfulTime when successfulJobsHistoryLimit is zero.",
    source="kubernetes/kubernetes pull 122025",
    model="kube",
    breaks=("cronjob_status_active_lists_running_jobs",),
    faults="a history limit of zero",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.cron_job.controller",
            "_sync_active_jobs",
            "    ends = (",
            (
                "    listed = {each.uid for each in status.active}\n"
                "    by_uid = {uid: job for uid, job in by_uid.items() if uid not in listed}\n"
                "    ends = ("
            ),
        ),
    ),
    is_benchmark=True,
)
