"""F7: preemption removes more pods than a PodDisruptionBudget allows."""

from attrs import evolve

from wavetank.defects.defect import Anomaly
from wavetank.model.frozen_map import FrozenMap
from wavetank.variants.kube import priorities

DEFECT = Anomaly(
    id="F7",
    name="preempt-pdb-not-guaranteed",
    title="Preemption respects PodDisruptionBudgets only on a best-effort basis, and violates them "
    "if there are no other victims.",
    source="kubernetes/kubernetes issue 91492, KEP-3280",
    layer="kube",
    breaks=("preemption_keeps_within_budgets",),
    holds=("room_is_made_where_it_costs_least", "only_less_important_pods_make_room"),
    faults="none (a full cluster and pod priorities)",
    config=evolve(priorities(), faults=FrozenMap()),
)
