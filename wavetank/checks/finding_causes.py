"""Maps a finding to its causes, so that it gets the engine's remedies for them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from wavetank.checks.findings import Fix, ManifestFinding, Remedy
from wavetank.checks.rules.operations import HPA_REPLICAS_CONFLICT, ROLLOUT_STUCK
from wavetank.checks.upgrade.plan import (
    manifest_entries,
    plan_release_upgrade,
    step_before_recreate,
)
from wavetank.engine.fixes import remedies
from wavetank.engine.fixes.candidates import Candidate, Change, Workloads, in_order
from wavetank.engine.fixes.placement_remedies import MIN_DOMAINS_CAVEAT
from wavetank.engine.questions import annotated_behaviours
from wavetank.invariants.statements import FailureReason
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.startup_times import startups_of
from wavetank.manifests.inventory.workloads import Workload
from wavetank.model.cluster.config import KubeConfig
from wavetank.report.explanation.causes import CauseKind
from wavetank.search.assumptions.durations import duration_ranges


class _Mapping(NamedTuple):
    """The ``causes`` of a type of finding. ``has_advice``: its own sentence says their remedy."""

    causes: tuple[CauseKind, ...]
    has_advice: bool = False


_DRAIN_OUTAGE = _Mapping((CauseKind.SINGLE_REPLICA, CauseKind.NO_BUDGET))
_NO_PLACE = _Mapping((CauseKind.UNSCHEDULABLE,))

_MAPPINGS = {
    "containers-killed": _Mapping(
        (CauseKind.STARTUP_PROBE, CauseKind.LIVENESS_PROBE, CauseKind.OOM_KILLED)
    ),
    "drain-blocked-by-unready-pods": _Mapping((CauseKind.UNREADY_EVICTION_REFUSED,), True),
    "drain-outage": _DRAIN_OUTAGE,
    "drain-two-nodes-outage": _DRAIN_OUTAGE,
    "drain-unschedulable": _NO_PLACE,
    "hpa-replicas-conflict": _Mapping((CauseKind.SCALED,), True),
    "job-deadline-missing": _Mapping((CauseKind.BLOCKED_SCHEDULE,), True),
    "node-loss-outage": _Mapping((CauseKind.SINGLE_REPLICA, CauseKind.COLOCATED)),
    "node-loss-unschedulable": _NO_PLACE,
    "pdb-allows-all-evictions": _Mapping((CauseKind.WEAK_BUDGET,), True),
    "pdb-blocks-drain": _Mapping((CauseKind.EVICTION_REFUSED,), True),
    "rollout-blocked-by-volume": _Mapping((CauseKind.BLOCKED_SURGE,), True),
    "rollout-drops-requests": _Mapping((CauseKind.STALE_ROUTE, CauseKind.NO_READINESS_PROBE), True),
    "rollout-outage": _Mapping((CauseKind.MAX_UNAVAILABLE,)),
    "rollout-stuck": _Mapping((CauseKind.BLOCKED_SURGE,), True),
    "zone-loss-outage": _Mapping((CauseKind.SINGLE_REPLICA, CauseKind.SAME_ZONE)),
    "zone-loss-unschedulable": _NO_PLACE,
}

MAPPED_FINDING_IDS = frozenset(_MAPPINGS)


def remedy_targets(manifests: Manifests, config: KubeConfig) -> Workloads:
    """Return the workloads with the durations of a test that declares none."""
    ranges = duration_ranges(config, {}, startups_of(manifests))
    return Workloads([manifests], annotated_behaviours(manifests), ranges)


def causes_of(finding: ManifestFinding, workload: Workload) -> list[CauseKind]:
    """Return the causes of a finding that a remedy may remove."""
    mapping = _MAPPINGS.get(finding.type.id)
    if mapping is None or finding.undecided or finding.doubts:
        return []
    applies = {
        CauseKind.SINGLE_REPLICA: workload.replicas == 1,
        CauseKind.UNSCHEDULABLE: FailureReason.SPREAD in finding.reasons,
        CauseKind.EVICTION_REFUSED: finding.experiment is not None,
        CauseKind.BLOCKED_SURGE: Remedy.RAISE_QUOTA not in finding.remedies,
        CauseKind.MAX_UNAVAILABLE: Remedy.AVOID_PREEMPTION not in finding.remedies,
        CauseKind.STALE_ROUTE: "early exit" in finding.triggers,
        CauseKind.NO_READINESS_PROBE: "early readiness" in finding.triggers,
    }
    return [each for each in mapping.causes if applies.get(each, True)]


def fixes_for(finding: ManifestFinding, workload: Workload, targets: Workloads) -> Iterator[Fix]:
    """Yield the engine's candidates for a finding's causes as suggestions, the likeliest first."""
    name = workload.kind_and_key
    candidates: Iterable[Candidate] = targets.candidates_for(causes_of(finding, workload), name)
    if finding.needs_scale_down and (
        raised := targets.with_certain(frozenset(), remedies.HIGHER_MINIMUM, name)
    ):
        candidates = [raised]
    for candidate in candidates:
        proposals = [targets.proposal(each) for each in reversed(in_order(candidate))]
        if any(each.is_guess and each.cause for each in proposals):  # a leak outgrows any limit
            return
        text = ", and ".join(each.suggestion for each in proposals)
        has_advice = _MAPPINGS[finding.type.id].has_advice
        edits = tuple(targets.edits(candidate, targets.source_of(name)))
        step = ""
        if any(each.value == {"type": "Recreate"} for each in edits):
            if workload.replicas > 1 and not targets.has_one_volume(name):
                return  # the gate refuses an outage that more room would avoid
            if finding.is_a(ROLLOUT_STUCK):
                has_advice = False  # its own sentence names another setting
            step = step_before_recreate(_tool_of(name, targets))
        elif finding.is_a(HPA_REPLICAS_CONFLICT) and workload.template_of.spec.replicas > 1:
            step = (
                "; first remove it with kubectl apply edit-last-applied, or the apply leaves 1 pod"
            )
        yield Fix(
            (finding.suggestion if has_advice else text) + step,
            edits,
            finding.remedies if has_advice else tuple(_summary_of(candidate, workload)),
            "; ".join(filter(None, (each.cause for each in proposals))),
            candidate=candidate,
            gate_may_warn=bool(step) or any(_has_price(e, targets) for e in candidate),
        )
        if has_advice:
            return


def _has_price(change: Change, targets: Workloads) -> bool:
    """Return whether the change can leave a pod Pending, or make a single pod's note a warning."""
    proposal = targets.proposal(change)
    if change.remedy is remedies.MORE_REPLICAS:
        return proposal.is_guess
    return proposal.caveat == MIN_DOMAINS_CAVEAT


def _tool_of(name: str, targets: Workloads) -> str:
    source = targets.source_of(name)
    place = manifest_entries(source)[name].place
    return plan_release_upgrade(source, source, release=place.release, members=[name]).tool


def _summary_of(candidate: Candidate, workload: Workload) -> Iterator[Remedy]:
    used = {each.remedy for each in candidate}
    if remedies.BUDGET in used:
        yield Remedy.BUDGET
    if used & {remedies.MORE_REPLICAS, remedies.HIGHER_MINIMUM} and workload.scaled_by:
        yield Remedy.MIN_REPLICAS
    if remedies.SURGE in used and workload.kind == "Deployment":
        is_recreated = workload.template_of.spec.strategy.type == "Recreate"
        yield Remedy.ROLLING_UPDATE if is_recreated else Remedy.SURGE
