"""U120649: A Job that already exists is never added to its CronJob's status, and its creation is
retried.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U120649",
    name="cronjob-existing-job-not-active",
    title="A Job that already exists is never added to its CronJob's status, and its "
    "creation is retried.",
    source="kubernetes/kubernetes pull 120649",
    model="kube",
    breaks=("cronjob_sync_updates_status",),
    faults="a lost response or a failed status write after the Job is created",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.cron_job.controller",
            "reconcile",
            "created = yield Get(Job.kind, key_of(job))",
            "return requeue_after_error(created)",
        ),
    ),
    is_benchmark=True,
)
