"""Turns the failures of routine operations into findings, and merges them with static findings.

A static finding keeps its wording when a simulation reproduces it. Failures that only a simulation
finds get their wording from a table here.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from attrs import evolve, frozen

from wavetank.checks.causes import Cause, Weight, the_same_of
from wavetank.checks.claims import A_CLASS_OR_A_VOLUME, NO_VOLUME, SHARED_VOLUME
from wavetank.checks.days import Outcome
from wavetank.checks.needs import NO_KEY
from wavetank.checks.plans import Kind
from wavetank.checks.troubles import DO_NOT_RUN
from wavetank.invariants.operations.diagnosis import REJECTION_PREFIX
from wavetank.inventory.workloads import about, behind
from wavetank.manifests import Manifests
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.workloads import Deployment

NO_ROOM = "not everything can be placed"
REFUSED = "a quota refuses pods"
NOT_LET_IN = "pods are refused"
WITHIN_LIMITS = "set requests and limits that the LimitRange and the quota of the namespace allow"


@frozen
class _Words:
    """The wording of a failure: the finding's ``name``, its ``suggestion`` and its ``weight``."""

    name: str
    suggestion: str
    weight: Weight = Weight.WRONG
    about_nodes: bool = False


BLOCKED = "a budget blocks every drain"
NEVER_READY = "pods never become ready"
CHURN = "pods are replaced without end"
ALL_AT_ONCE = "a rollout takes all pods at once"

WORDS: dict[tuple[Kind, str], _Words] = {
    (Kind.DRAIN, "a_service_keeps_a_ready_pod"): _Words(
        "a drain is an outage",
        "two replicas, and a PodDisruptionBudget with maxUnavailable 1",
        Weight.WARNING,
    ),
    (Kind.ROLLOUT, "a_service_keeps_a_ready_pod"): _Words(
        ALL_AT_ONCE, "set maxUnavailable to fewer pods than there are"
    ),
    (Kind.DRAIN, "a_drain_ends"): _Words(
        BLOCKED, "let the budget allow one disruption: maxUnavailable 1"
    ),
    (Kind.REST, "a_workload_has_its_pods"): _Words(
        NEVER_READY, "see in the run what they wait for", about_nodes=True
    ),
    (Kind.ROLLOUT, "a_workload_has_its_pods"): _Words(
        "a rollout never completes",
        "let maxUnavailable be 1, or make room for one more pod: on a node, and in its quota",
        about_nodes=True,
    ),
    (Kind.DRAIN, "a_workload_has_its_pods"): _Words(
        "a drain leaves pods without a place",
        "add a node, or relax what keeps them off the others: requests, ports, affinity, spread",
        Weight.WARNING,
        about_nodes=True,
    ),
    (Kind.DRAIN, "who_is_evicted_comes_again"): _Words(
        "a drain loses pods for good",
        "let a Deployment make them: kubectl drain refuses to touch such pods without --force",
        Weight.WARNING,
    ),
    (Kind.DRAINS, "a_service_keeps_a_ready_pod"): _Words(
        "a drain of two nodes at once is an outage",
        "a PodDisruptionBudget with maxUnavailable 1: upgrades often drain several nodes at once",
        Weight.WARNING,
    ),
    (Kind.ZONE, "a_service_keeps_a_ready_pod"): _Words(
        "the loss of a zone is an outage",
        "two pods or more, with topologySpreadConstraints over topology.kubernetes.io/zone",
        Weight.WARNING,
    ),
    (Kind.ZONE, "a_workload_has_its_pods"): _Words(
        "the loss of a zone leaves pods without a place",
        "keep so much room in the other zones, or relax what ties the pods to this one",
        Weight.WARNING,
        about_nodes=True,
    ),
    (Kind.NODE, "a_service_keeps_a_ready_pod"): _Words(
        "the loss of a node is an outage",
        "keep the pods apart: podAntiAffinity or topologySpreadConstraints over "
        "kubernetes.io/hostname",
        Weight.WARNING,
    ),
    (Kind.SCALE, "a_service_keeps_a_ready_pod"): _Words(
        "a scale-down is an outage",
        "let the Service select all pods of its workload, or delete it with its pod",
        Weight.WARNING,
    ),
    (Kind.PEAK, "a_workload_has_its_pods"): _Words(
        "an autoscaler asks for more than there is room for",
        "add nodes or raise the quota, unless that happens by itself; or lower maxReplicas",
        Weight.WARNING,
        about_nodes=True,
    ),
    (Kind.NODE, "a_workload_has_its_pods"): _Words(
        "the loss of a node leaves pods without a place",
        "keep so much room on the other nodes, or relax what ties the pods to this one",
        Weight.WARNING,
        about_nodes=True,
    ),
    (Kind.APPLY, "an_apply_takes_no_pod_away"): _Words(
        "an autoscaler fights the manifest",
        "leave replicas out of the manifest: the autoscaler decides",
    ),
    (Kind.FAILING, "a_drain_ends"): _Words(
        "a drain waits for pods that fail",
        "unhealthyPodEvictionPolicy AlwaysAllow: pods that are not ready guard nothing",
        Weight.WARNING,
    ),
    (Kind.RUN, "a_run_that_hangs_is_ended"): _Words(
        "nothing ends a run that hangs",
        "set activeDeadlineSeconds of the Job to more than a run ever takes",
        Weight.WARNING,
    ),
}
"""The wording by operation type and violated invariant."""

WAITS_FOR_OTHERS = _Words(
    "a drain never ends",
    "see in the run which pods are missing elsewhere: without a place they need one more node",
    Weight.WARNING,
    about_nodes=True,
)
"""For a budget that would allow an eviction if all pods were ready. Static checks find the rest."""


COUNTS_NOBODY = _Words(
    BLOCKED,
    "a number for minAvailable, below that of its pods: all else needs an owner with replicas",
)


def joined(causes: Sequence[Cause], outcomes: Sequence[Outcome]) -> Iterator[Cause]:
    """Yield the static findings with their reproductions, then what only a simulation found."""
    left = {(_words(outcome).name, outcome.about): outcome for outcome in outcomes}
    stuck = {each.about: each for each in outcomes if _words(each).name == NEVER_READY}
    for cause in causes:
        outcome = left.pop((cause.name, cause.about), None)
        if cause.name.startswith(NO_ROOM):
            text = " ".join(cause.story).replace(",", " ") + " "
            mentioned = (
                each for name, each in stuck.items() if f"{name.replace(' default/', ' ')} " in text
            )
            # In a run, another pod may take the capacity that was counted for a DaemonSet.
            daemons = (each for name, each in stuck.items() if name.startswith(DaemonSet.kind))
            outcome = next(mentioned, next(daemons, None))
        if outcome is None or cause.shown is not None:
            yield cause
        else:
            yield evolve(cause, shown=outcome.trace, happened=outcome.happened)
    reported = list(causes)
    for outcome in left.values():
        if not any(_explains(cause, outcome) for cause in reported):
            reported.append(_cause_of(outcome))
            yield reported[-1]


def _explains(cause: Cause, outcome: Outcome) -> bool:
    """Return whether the failure is only a consequence of a finding that is already reported."""
    kind, is_same = outcome.plan.kind, cause.about == outcome.about
    if outcome.invariant == "a_drain_ends":
        is_twice = cause.name == "two budgets select one pod"
        return is_twice or (is_same and cause.name == BLOCKED)
    if outcome.invariant == "a_service_keeps_a_ready_pod":
        return is_same and kind in (Kind.ZONE, Kind.DRAINS) and cause.name == "a drain is an outage"
    if outcome.invariant != "a_workload_has_its_pods":
        return False
    if kind is Kind.REST and (cause.name == DO_NOT_RUN or (is_same and cause.name == NO_KEY)):
        return True
    if kind is Kind.ROLLOUT and is_same and cause.name == "a rollout waits for a volume":
        return True
    text, space = " ".join(outcome.evidence), outcome.about.split()[1].partition("/")[0]
    if REJECTION_PREFIX in text:
        is_its_quota = "quota" in text and cause.about.startswith(f"ResourceQuota {space}/")
        return cause.name == REFUSED and (is_same or is_its_quota)
    if cause.name == NO_VOLUME:
        return f"{cause.about} gets no volume" in text
    if cause.name == SHARED_VOLUME:
        return is_same
    return kind is Kind.REST and cause.name.startswith(NO_ROOM) and "without a node" in text


def _words(outcome: Outcome) -> _Words:
    if outcome.invariant == "pods_are_not_replaced_without_end":
        return _Words(
            CHURN,
            "leave nodeName out, so that the scheduler keeps them off a node that cannot have them",
            Weight.WRONG if outcome.plan.kind in (Kind.REST, Kind.ROLLOUT) else Weight.WARNING,
            about_nodes=True,
        )
    words = WORDS.get((outcome.plan.kind, outcome.invariant), _in_its_own(outcome.invariant))
    return _as_it_is_rolled_out(outcome.owner, words) if words.name == ALL_AT_ONCE else words


def _in_its_own(invariant: str) -> _Words:
    """Return the wording for an invariant that is not in the table, such as a user's own."""
    return _Words(invariant.replace("_", " ") + ": not so", "see in the run how it comes about")


def _as_it_is_rolled_out(owner: Any, words: _Words) -> _Words:
    """Adapt the advice to the update strategy. With one pod an outage is only a warning."""
    if isinstance(owner, Deployment):
        if owner.spec.strategy.type != "Recreate":
            return words
        suggestion = "strategy RollingUpdate, if old and new pods may run side by side"
        return evolve(words, suggestion=suggestion, weight=Weight.WARNING)
    if isinstance(owner, StatefulSet) and owner.spec.replicas == 1:
        suggestion = "two replicas: a StatefulSet stops a pod before it starts the next"
        return evolve(words, suggestion=suggestion, weight=Weight.WARNING)
    if isinstance(owner, DaemonSet) and owner.status.desired_number_scheduled == 1:
        suggestion = "maxSurge 1 and maxUnavailable 0, if two of its pods may share a node"
        return evolve(words, suggestion=suggestion, weight=Weight.WARNING)
    return words


def _by_its_reason(outcome: Outcome, words: _Words) -> _Words:
    """Adapt the wording to what the pods wait for, which often does not depend on the nodes."""
    text = "\n".join(outcome.evidence)
    if words.name == BLOCKED:
        return WAITS_FOR_OTHERS if "it waits for" in text else COUNTS_NOBODY
    is_at_rest = outcome.plan.kind is Kind.REST
    if REJECTION_PREFIX in text and "quota" in text:
        more = ", or let maxUnavailable be 1" if outcome.plan.kind is Kind.ROLLOUT else ""
        if "count/replicasets" in text:
            more = ": a Deployment needs revisionHistoryLimit ReplicaSets and two more"
        return _Words(REFUSED if is_at_rest else words.name, f"raise the quota{more}", words.weight)
    if REJECTION_PREFIX in text:
        return _Words(NOT_LET_IN, WITHIN_LIMITS)
    if "gets no volume" in text:
        return _Words(NO_VOLUME, A_CLASS_OR_A_VOLUME)
    return words


def _cause_of(outcome: Outcome) -> Cause:
    words = _by_its_reason(outcome, _words(outcome))
    first = outcome.evidence[0]
    operation = outcome.plan.sentence()
    when = f" when {operation}" if operation else ""
    if outcome.plan.kind is Kind.RUN and outcome.about.startswith("CronJob"):
        when += " (in the run it is due each minute, to be brief)"
    return Cause(
        words.name,
        (f"{first}{when}", *outcome.evidence[1:], *the_same_of(outcome.others)),
        words.suggestion,
        words.weight,
        about_nodes=words.about_nodes,
        about=outcome.about,
        shown=outcome.trace,
        happened=outcome.happened,
        blames=_blamed(outcome),
    )


def _blamed(outcome: Outcome) -> tuple[str, ...]:
    """Return a Deployment's strategy type, or else the kinds of the workloads behind the
    Service.
    """
    if isinstance(outcome.owner, Deployment):
        return (outcome.owner.spec.strategy.type,)
    objects = Manifests(outcome.trace.config.objects)
    services = (each for each in objects.of_kind("Service") if about(each) == outcome.about)
    return tuple(workload.kind for each in services for workload in behind(objects, each))
