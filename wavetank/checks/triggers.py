"""The triggers of symptoms, such as an outage or a stuck rollout, which have several causes.

Both static checks and simulations report these. The trigger is derived here, from the evidence, so
that a finding has the same id whichever of them reports it.
"""

from __future__ import annotations

from attrs import evolve

from wavetank.checks.constraint_triggers import (
    ADMISSION_TRIGGER,
    admission_triggers,
    trigger_for_reasons,
)
from wavetank.checks.findings import ManifestFinding
from wavetank.checks.rules import operations as types
from wavetank.invariants.statements import FailureReason
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.workloads import Workload

_PLACEMENT_OUTAGES = (
    types.DRAIN_OUTAGE,
    types.TWO_DRAINS_OUTAGE,
    types.NODE_OUTAGE,
    types.ZONE_OUTAGE,
)


def with_cause_as_trigger(
    finding: ManifestFinding, workload: Workload | None, manifests: Manifests
) -> ManifestFinding:
    """Give a trigger to a symptom that has none. ``workload`` is the only one that it concerns."""
    is_bare = not (finding.triggers or finding.subject or finding.missing)
    if is_bare and (cause := _cause_of(finding, workload)):
        finding = evolve(finding, triggers=[cause])
    is_about_pods = finding.is_a(types.PODS_REJECTED) or FailureReason.REJECTED in finding.reasons
    if workload is not None and is_about_pods and finding.triggers == {ADMISSION_TRIGGER}:
        return evolve(finding, triggers=admission_triggers(manifests, workload))
    return finding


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
    return trigger_for_reasons(finding.reasons)
