"""Separates routine findings, which almost every chart has, from specific ones.

A routine finding is true, but follows from a default or from a common choice such as one replica.
It is reported as a note, so that it does not bury the findings that need attention.
"""

from __future__ import annotations

from typing import NamedTuple

from attrs import evolve

from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.checks.locations import object_index
from wavetank.inventory.workloads import selected_workloads
from wavetank.manifests import Manifests


class RoutineNote(NamedTuple):
    """The one-line form of a routine finding: what happens, and a short fix."""

    problem: str
    fix: str


ROUTINE_NOTES = {
    "drain-outage": RoutineNote("one pod, down during a drain", "replicate if stateless"),
    "rollout-outage": RoutineNote("one pod, down during a rollout", "replicate if stateless"),
    "rollout-drops-requests": RoutineNote("a rollout drops requests", "add a preStop sleep"),
    "rollback-stuck": RoutineNote("an unready pod blocks a rollback", "delete it by hand"),
    "drain-two-nodes-outage": RoutineNote("down if two nodes are drained", "add a PDB"),
    "drain-blocked-by-unready-pods": RoutineNote(
        "unready pods block a drain", "set unhealthyPodEvictionPolicy"
    ),
    "job-deadline-missing": RoutineNote("a hung run never ends", "set activeDeadlineSeconds"),
    "zone-loss-outage": RoutineNote("down if a zone fails", "spread the pods over zones"),
}
"""The types of finding that can be routine, by id."""


def routine_note_of(finding: ManifestFinding) -> RoutineNote | None:
    """Return the one-line form of a routine finding, or None for other types."""
    note = ROUTINE_NOTES.get(finding.type.id)
    if note is not None and "readinessProbe" in finding.blames:
        return note._replace(fix="add a readinessProbe")
    if note is not None and finding.suggestion.startswith("accept the short outage"):
        return note._replace(fix="accept the short outage")
    if finding.type.id == "rollout-outage" and "RollingUpdate" in finding.suggestion:
        return RoutineNote("one pod, down during a rollout", "use RollingUpdate if possible")
    return note


def lower_if_routine(finding: ManifestFinding, manifests: Manifests) -> ManifestFinding:
    """Return a routine warning as a note, and any other finding unchanged."""
    is_routine = finding.weight is Severity.WARNING and _is_routine(finding, manifests)
    return evolve(finding, weight=Severity.NOTE) if is_routine else finding


def _is_routine(finding: ManifestFinding, manifests: Manifests) -> bool:
    kind = finding.type.id
    if kind == "zone-loss-outage":
        return not manifests.of_kind("Node") or _has_one_pod(finding, manifests)
    if kind == "drain-outage":
        return _has_one_pod(finding, manifests)
    if kind == "rollout-outage":
        # A rolling update of one pod needs no downtime, so maxUnavailable: 1 is a mistake there.
        owner = object_index(manifests).to_change(finding)
        is_rolling = getattr(owner, "kind", "") == "Deployment" and (
            owner.spec.strategy.type != "Recreate"
        )
        return not is_rolling and _has_one_pod(finding, manifests)
    return kind in ROUTINE_NOTES


def _has_one_pod(finding: ManifestFinding, manifests: Manifests) -> bool:
    """Return whether the finding's Service has at most one long-running replica."""
    service = object_index(manifests).named(finding.about)
    if service is None or service.kind != "Service":
        return False
    workloads = selected_workloads(manifests, service)
    return sum(each.replicas for each in workloads if each.kind not in ("Job", "CronJob")) <= 1
