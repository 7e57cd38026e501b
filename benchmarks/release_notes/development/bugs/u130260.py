"""U130260: Balanced allocation draws pods without requests to the most evenly used node."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U130260",
    name="balanced-allocation-scores-best-effort",
    title="Balanced allocation draws pods without requests to the most evenly used node.",
    source="kubernetes/kubernetes pull 130260",
    model="kube",
    breaks=(),
    faults="a best-effort pod is scheduled on unevenly used nodes",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.score_plugins",
            "balanced_allocation_scores",
            "not any(map(wanted.get, args.balanced_resources))",
            "False",
        ),
    ),
    is_benchmark=True,
)
