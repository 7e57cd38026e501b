"""U82235: Preemption checks each victim against the whole disruption budget, and violates a budget
that it could have kept.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U82235",
    name="scheduler-victims-share-budget",
    title="Preemption checks each victim against the whole disruption budget, and violates a "
    "budget that it could have kept.",
    source="kubernetes/kubernetes pull 82235",
    model="kube",
    breaks=("preemption_picks_lowest_cost_node",),
    faults="two preemption victims under one PodDisruptionBudget",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.preemption",
            "_split_by_pdb_violation",
            "allowed[number] -= 1",
            "pass",
        ),
        SourceEdit(
            "wavetank.model.scheduler.preemption",
            "_split_by_pdb_violation",
            "allowed[number] < 0",
            "allowed[number] <= 0",
        ),
    ),
    is_benchmark=True,
)
