"""U118724: A CronJob that missed runs of an irregular schedule starts a Job at a wrong time."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U118724",
    name="cronjob-irregular-schedule",
    title="A CronJob that missed runs of an irregular schedule starts a Job at a wrong time.",
    source="kubernetes/kubernetes pull 118724",
    model="kube",
    breaks=(),
    faults="at least two missed runs of a schedule with uneven gaps",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.cron_job.schedule",
            "Schedule.last",
            "after = until - (until - first) % gap - gap",
            "return until - (until - first) % gap",
        ),
    ),
    is_benchmark=True,
)
