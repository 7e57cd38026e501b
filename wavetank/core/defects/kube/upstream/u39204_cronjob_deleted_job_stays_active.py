"""U39204: A deleted Job stays in its CronJob's active list, which blocks every later run under
Forbid.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U39204",
    name="cronjob-deleted-job-stays-active",
    title="A deleted Job stays in its CronJob's active list, which blocks every later run "
    "under Forbid.",
    source="kubernetes/kubernetes pull 39204",
    model="kube",
    breaks=("cronjob_sync_updates_status",),
    faults="an unfinished Job is deleted",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.cron_job.controller",
            "_sync_active_jobs",
            "job = by_uid.get(each.uid)",
            (
                "job = by_uid.get(each.uid)\n"
                "        if job is None:\n"
                "            active.append(each)\n"
                "            continue"
            ),
        ),
    ),
    is_benchmark=True,
)
