"""The triggers of symptoms, such as an outage or a stuck rollout, which have several causes.

Both static checks and simulations report these. The trigger is derived here, from the evidence, so
that a finding has the same id whichever of them reports it.
"""

from __future__ import annotations

from attrs import evolve

from wavetank.checks.findings import ManifestFinding
from wavetank.checks.rules import operations as types
from wavetank.invariants.statements import FailureReason
from wavetank.manifests.inventory.workloads import Workload

SCHEDULING_TRIGGER = "scheduling"

_TRIGGER_BY_REASON = {
    FailureReason.QUOTA: "quota",
    FailureReason.REJECTED: "admission",
    FailureReason.CLAIM_MISSING: "missing PVC",
    FailureReason.CLAIM_UNBOUND: "unbound PVC",
    FailureReason.NOT_ATTACHED: "volume attachment",
    FailureReason.CONFIG_MISSING: "missing configuration",
    FailureReason.UNSCHEDULABLE: SCHEDULING_TRIGGER,
    FailureReason.NOT_READY: "readiness",
}
"""Why pods are missing. The first reason that applies is the cause of the later ones."""

_PLACEMENT_OUTAGES = (
    types.DRAIN_OUTAGE,
    types.TWO_DRAINS_OUTAGE,
    types.NODE_OUTAGE,
    types.ZONE_OUTAGE,
)


def with_cause_as_trigger(finding: ManifestFinding, workload: Workload | None) -> ManifestFinding:
    """Give a trigger to a symptom that has none. ``workload`` is the only one that it concerns."""
    if finding.triggers or finding.subject or finding.missing:
        return finding
    cause = _cause_of(finding, workload)
    return evolve(finding, triggers=[cause]) if cause else finding


def _cause_of(finding: ManifestFinding, workload: Workload | None) -> str:
    is_single = workload is not None and workload.replicas == 1
    if finding.is_a(types.ROLLOUT_OUTAGE):
        if "Recreate" in finding.blames:
            return "Recreate"
        return "one replica" if is_single else "maxUnavailable"
    if finding.is_a(*_PLACEMENT_OUTAGES):
        return "one replica" if is_single else "placement"
    if finding.is_a(types.DRAIN_BLOCKED):  # static checks report the other causes
        return "no scale subresource"
    return next((name for why, name in _TRIGGER_BY_REASON.items() if why in finding.reasons), "")
