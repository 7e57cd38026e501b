"""U117194: PreEnqueue plugins do not run for a pod that comes from the backoff queue."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U117194",
    name="backoff-skips-pre-enqueue",
    title="PreEnqueue plugins do not run for a pod that comes from the backoff queue.",
    source="kubernetes/kubernetes pull 117194",
    model="kube",
    breaks=(),
    faults="a custom PreEnqueue plugin rejects a pod that is in backoff",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.scheduler",
            "schedule_one",
            "queue.is_gated(profile, pod)",
            (
                "(queue.is_gated(profile, pod) and not "
                "queue.remaining_backoff_seconds(memory, key, view.now))"
            ),
        ),
    ),
    is_benchmark=True,
)
