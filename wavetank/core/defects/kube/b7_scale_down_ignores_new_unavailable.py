"""B7: a rollout scales down old pods as if all new pods were available."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.controllers.deployment_scaling import ResolvedStrategy


def max_scale_down_count(strategy: ResolvedStrategy, total: int, new_unavailable: int) -> int:
    """Bug: count every pod above the minimum availability, including unavailable new ones."""
    return total - strategy.least_available


DEFECT = Defect(
    id="B7",
    name="deploy-scale-down-ignores-new-unavailable",
    title="A rollout scales down old pods as if all new pods were available.",
    source="kubernetes pkg/controller/deployment/rolling.go, newRSUnavailablePodCount",
    model="kube",
    breaks=("deployment_scale_down_respects_max_unavailable",),
    replaces=(
        Replacement(
            "wavetank.model.controllers.deployment_scaling",
            "max_scale_down_count",
            max_scale_down_count,
        ),
    ),
)
