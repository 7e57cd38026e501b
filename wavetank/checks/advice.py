"""Reviews the findings as a whole: each cause is reported once, and each fix is safe to follow.

A fix that changes the replicas or the strategy is applied to a copy of the manifests, which is then
checked again. If that gives a new finding, the advice is replaced.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import Any

from attrs import evolve

from wavetank.checks.findings import ManifestFinding, Remedy, Severity
from wavetank.checks.rules.affinity_terms import UNSATISFIABLE
from wavetank.checks.rules.claims import check_claims, single_node_claims
from wavetank.checks.rules.operations import ALLOW_ONE_DISRUPTION
from wavetank.checks.rules.quotas import check_quotas
from wavetank.checks.rules.scheduling import HONOR_TAINTS, check_placement
from wavetank.checks.severities import lower_if_routine
from wavetank.invariants.feasibility.deadline import WorkLimit
from wavetank.invariants.feasibility.problem import spreads_of
from wavetank.invariants.statements import (
    Reason,
)
from wavetank.inventory.container_settings import is_database
from wavetank.inventory.workloads import (
    Workload,
    all_pod_sources,
    kind_and_key_of,
    selected_workloads,
)
from wavetank.manifests import Manifests
from wavetank.model.api.workloads import DeploymentStrategy
from wavetank.model.cluster.config import KubeConfig

OUTAGES = frozenset({"drain-outage", "rollout-outage", "zone-loss-outage", "node-loss-outage"})

EXPLAIN_MISSING_PODS = frozenset(
    {UNSATISFIABLE.id, "host-port-conflict", "missing-dependency", "quorum-never-forms"}
)
"""The findings that give the cause if their workload's pods never become ready."""

PREVENT_PODS = EXPLAIN_MISSING_PODS | {"pods-rejected", "pods-never-ready", "missing-key"}
"""As errors, these leave a workload without its pods, so routine findings about it do not apply."""

ACCEPT_OUTAGE, MAKE_ROOM = "accept the short outage", "first make room for a second pod"

MAX_TRIALS, MAX_TRIAL_OBJECTS, TRIAL_SECONDS = 20, 500, 5.0
"""Fixes are tried this many times, in inputs up to this size, with this limit for the solver."""


def review_findings(
    findings: Iterable[ManifestFinding], manifests: Manifests, config: KubeConfig
) -> list[ManifestFinding]:
    """Return the findings without repetitions and consequences, and with reviewed fixes."""
    findings = list(findings)
    subjects = _Subjects(manifests)
    explained = {each.about for each in findings if each.type.id in EXPLAIN_MISSING_PODS}
    errors = (each for each in findings if each.weight is Severity.WRONG)
    podless = {each.about for each in errors if each.type.id in PREVENT_PODS}
    seen: set[tuple[str, str]] = set()
    reviewed, trials = (
        [],
        iter(range(MAX_TRIALS if len(manifests.objects) <= MAX_TRIAL_OBJECTS else 0)),
    )
    for finding in findings:
        kind, workload = finding.type.id, subjects.workload_of(finding)
        if kind == "pods-never-ready" and finding.about in explained:
            continue
        is_podless = workload is not None and kind_and_key_of(workload.template_of) in podless
        if is_podless and not finding.others and lower_if_routine(finding, manifests) != finding:
            continue
        if kind in OUTAGES and workload is not None:
            if (kind, workload.title) in seen:  # through another of its Services
                continue
            seen.add((kind, workload.title))
            if workload.replicas == 1:
                finding = _advise_single_pod(finding, workload, manifests, config, trials)
        elif kind == "pdb-blocks-drain" and workload is not None and workload.replicas == 1:
            finding = _advise_budget(finding, workload, manifests)
        elif kind.endswith("-unschedulable") and workload is not None:
            finding = _advise_spread(finding, workload)
        reviewed.append(finding)
    return reviewed


class _Subjects:
    """Finds the one workload that a finding concerns."""

    def __init__(self, manifests: Manifests) -> None:
        self.manifests = manifests
        self.workloads = {kind_and_key_of(w.template_of): w for w in all_pod_sources(manifests)}
        selecting = (*manifests.of_kind("Service"), *manifests.of_kind("PodDisruptionBudget"))
        self.selecting = {kind_and_key_of(each): each for each in selecting}

    def workload_of(self, finding: ManifestFinding) -> Workload | None:
        """Return the finding's workload, or the only one that its object selects."""
        if finding.about not in self.selecting:
            return self.workloads.get(finding.about)
        selected = selected_workloads(self.manifests, self.selecting[finding.about])
        servers = [each for each in selected if each.kind not in ("Job", "CronJob")]
        return servers[0] if len(servers) == 1 else None


def _holds_state(manifests: Manifests, workload: Workload) -> bool:
    """Return whether a second pod would have data of its own, or wait for the first pod's."""
    has_database = any(map(is_database, workload.spec.containers))
    return (
        has_database
        or workload.kind == "StatefulSet"
        or bool(single_node_claims(manifests, workload))
    )


def _advise_single_pod(
    finding: ManifestFinding,
    workload: Workload,
    manifests: Manifests,
    config: KubeConfig,
    trials: Iterator[int],
) -> ManifestFinding:
    """Return the outage of a workload with one pod, with a fix that suits the workload."""
    owner, is_rollout = workload.template_of, finding.type.id == "rollout-outage"
    weight = Severity.WARNING if finding.weight is Severity.WRONG else finding.weight
    if _holds_state(manifests, workload):
        suggestion = (
            f"{ACCEPT_OUTAGE}, or use the application's own replication: another pod would "
            "not share this one's data"
        )
        return evolve(
            finding, suggestion=suggestion, weight=Severity.NOTE, remedies=(Remedy.ACCEPT,)
        )
    if is_rollout and workload.kind == "Deployment":
        suggestion = (
            "use strategy RollingUpdate, if old and new pods can run side by side"
            if owner.spec.strategy.type == "Recreate"
            else "set maxSurge: 1 and maxUnavailable: 0, if old and new pods can run side by side"
        )
        is_recreated = owner.spec.strategy.type == "Recreate"
        remedies: tuple[Remedy, ...] = (Remedy.ROLLING_UPDATE if is_recreated else Remedy.SURGE,)
        spec = evolve(owner.spec, strategy=DeploymentStrategy())
    else:
        suggestion, spec, remedies = finding.suggestion, owner.spec, ()
        if workload.kind == "Deployment" and owner.spec.strategy.type == "Recreate":
            suggestion = f"if several of its pods may run at once (it uses Recreate), {suggestion}"
        if hasattr(spec, "replicas"):
            spec = evolve(spec, replicas=2)
    if next(trials, None) is not None and (
        effect := _side_effect(manifests, config, workload, evolve(owner, spec=spec))
    ):
        suggestion = f"{ACCEPT_OUTAGE}, or {MAKE_ROOM}: {effect}"
        remedies = (Remedy.MAKE_ROOM,)
    return evolve(finding, suggestion=suggestion, weight=weight, remedies=remedies)


def _side_effect(manifests: Manifests, config: KubeConfig, workload: Workload, fixed: Any) -> str:
    """Describe a finding that the manifests have only with this fix, or return ""."""
    if not (manifests.of_kind("Node") or manifests.of_kind("ResourceQuota")):
        return ""  # nothing limits a pod without a volume
    objects = tuple(fixed if obj is workload.template_of else obj for obj in manifests.objects)
    after = _capacity_findings(evolve(manifests, objects=objects), config)
    known = {(f.name, f.about) for f in _capacity_findings(manifests, config)} if after else ()
    return next((f.type.headline for f in after if (f.name, f.about) not in known), "")


def _capacity_findings(manifests: Manifests, config: KubeConfig) -> Sequence[ManifestFinding]:
    found = chain(check_claims(manifests), check_quotas(manifests))
    if manifests.of_kind("Node"):
        found = chain(found, check_placement(manifests, config, WorkLimit(TRIAL_SECONDS)))
    return [each for each in found if not each.undecided and each.type.id not in OUTAGES]


def _advise_budget(
    finding: ManifestFinding, workload: Workload, manifests: Manifests
) -> ManifestFinding:
    """Do not suggest more replicas of a workload that holds state."""
    if not _holds_state(manifests, workload):
        return finding
    return evolve(finding, suggestion=ALLOW_ONE_DISRUPTION)


def _advise_spread(finding: ManifestFinding, workload: Workload) -> ManifestFinding:
    """Name ``nodeTaintsPolicy`` if a drained or lost node still counts for a topology spread."""
    ignores_taints = any(each.node_taints_policy != "Honor" for each in spreads_of(workload.spec))
    if ignores_taints and Reason.SPREAD in finding.reasons:
        return evolve(finding, suggestion=HONOR_TAINTS)
    return finding
