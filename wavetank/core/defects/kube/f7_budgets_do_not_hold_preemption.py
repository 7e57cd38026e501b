"""F7: preemption removes more pods than a PodDisruptionBudget allows."""

from attrs import evolve

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.kube import preemption
from wavetank.model.frozen_map import FrozenMap

DEFECT = Anomaly(
    id="F7",
    name="preempt-pdb-not-guaranteed",
    title="Preemption respects PodDisruptionBudgets only on a best-effort basis, and violates them "
    "if there are no other victims.",
    source="kubernetes/kubernetes issue 91492, KEP-3280",
    model="kube",
    breaks=("preemption_respects_pdbs",),
    holds=(
        "preemption_picks_lowest_cost_node",
        "preemption_selects_lower_priority_victims_in_cache",
    ),
    faults="none (a full cluster and pod priorities)",
    config=evolve(preemption(), faults=FrozenMap()),
)
