"""Replica convergence: a ReplicaSet reaches ``spec.replicas`` and stays there.

The system starts when faults have stopped and the controller's cache has caught up, with any number
of pods. The cache then lags again behind the controller's own requests. Expectations
(``controller_utils.go``) keep the controller from acting on that stale count. All obligations are
linear integer arithmetic.

``s`` is the abstract state. B1 is the catalogue's bug in which the controller ignores its
expectations. B2 is the anomaly in which real expectations expire after five minutes.
"""

from __future__ import annotations

from wavetank.invariants.proofs.language.interpreter import Execution
from wavetank.invariants.proofs.language.logic import (
    INT,
    Expr,
    absolute_difference,
    maximum,
    minimum,
)
from wavetank.invariants.proofs.language.system import Proof, State

PROOF = replicas = Proof(
    "replicas",
    "The ReplicaSet controller reaches spec.replicas without overshooting, and stays there",
    assumes=(
        "at the start the cache has caught up and no expectation is pending",
        "from then on no request fails, and nobody else changes the spec or the set of pods",
        "the controller, the API server and the informer each eventually take their next step",
        "the informer delivers an event before the expectation for it expires (anomaly B2)",
    ),
    outside=("adoption and release of pods, the choice of pods to delete, and the work queue",),
)

replicas.constant("desired", INT)
replicas.constant("burst", INT)  # the most pods that one sync creates or deletes
replicas.variable("pods", INT)  # active pods in the API server
replicas.variable("cached", INT)  # active pods in the cache
replicas.variable("to_create", INT)  # requests of the current sync that have not taken effect
replicas.variable("to_delete", INT)
replicas.variable("unseen_creations", INT)  # watch events on their way to the cache
replicas.variable("unseen_deletions", INT)
replicas.variable("expected", INT)  # the controller's count of the events that it awaits


@replicas.axiom()
def limits_are_valid(s: State) -> Expr:
    return (s.desired >= 0) & (s.burst > 0)


@replicas.initially()
def the_cache_has_caught_up(s: State) -> Expr:
    is_idle = (s.to_create == 0) & (s.to_delete == 0) & (s.expected == 0)
    is_current = (s.unseen_creations == 0) & (s.unseen_deletions == 0) & (s.cached == s.pods)
    return (s.pods >= 0) & is_idle & is_current


@replicas.action()
def sync(s: State) -> None:
    s.require("the previous sync has finished", (s.to_create == 0) & (s.to_delete == 0))
    s.require("expectations are met", s.expected <= 0)
    s.require("the cached count differs from the spec", s.cached != s.desired)
    s.to_create = minimum(s.burst, maximum(0, s.desired - s.cached))
    s.to_delete = minimum(s.burst, maximum(0, s.cached - s.desired))
    s.expected = s.to_create + s.to_delete


@replicas.action()
def create_pod(s: State) -> None:
    s.require("a sync found a pod missing", s.to_create > 0)
    s.to_create -= 1
    s.pods += 1
    s.unseen_creations += 1
    s.ensure("there is no surplus", s.pods <= s.desired)


@replicas.action()
def delete_pod(s: State) -> None:
    s.require("a sync found a surplus pod", s.to_delete > 0)
    s.to_delete -= 1
    s.pods -= 1
    s.unseen_deletions += 1
    s.ensure("there is no shortage", s.pods >= s.desired)


@replicas.action()
def observe_creation(s: State) -> None:
    s.require("an event is on its way", s.unseen_creations > 0)
    s.unseen_creations -= 1
    s.cached += 1
    s.expected -= 1


@replicas.action()
def observe_deletion(s: State) -> None:
    s.require("an event is on its way", s.unseen_deletions > 0)
    s.unseen_deletions -= 1
    s.cached -= 1
    s.expected -= 1


def pending_requests(s: State) -> Expr:
    return s.to_create + s.to_delete


def unobserved_events(s: State) -> Expr:
    return s.unseen_creations + s.unseen_deletions


@replicas.invariant()
def counts_are_natural(s: State) -> Expr:
    are_natural = (s.unseen_creations >= 0) & (s.unseen_deletions >= 0)
    return are_natural & (s.to_create >= 0) & (s.to_delete >= 0)


@replicas.invariant()
def the_cache_lags_by_its_events(s: State) -> Expr:
    return s.pods == s.cached + s.unseen_creations - s.unseen_deletions


@replicas.invariant()
def expectations_cover_the_lag(s: State) -> Expr:
    return s.expected == pending_requests(s) + unobserved_events(s)


@replicas.invariant()
def requests_do_not_overshoot(s: State) -> Expr:
    return (s.to_create <= maximum(0, s.desired - s.pods)) & (
        s.to_delete <= maximum(0, s.pods - s.desired)
    )


def remaining_steps(s: State) -> Expr:
    """Return the rank of the progress proof: the number of steps until convergence.

    Each missing or surplus pod takes three: a sync, a request and an event.
    """
    not_requested = absolute_difference(s.pods, s.desired) - pending_requests(s)
    return 3 * not_requested + 2 * pending_requests(s) + unobserved_events(s)


replicas.progress(lambda s: s.pods == s.desired, remaining_steps, fair=tuple(replicas.actions))


@replicas.hint()
def looks_reachable(s: State) -> Expr:
    return (s.cached >= 0) & (s.pods >= 0) & (s.burst == 500)


replicas.bug("B1", "a sync ignores its expectations", "sync", "expectations are met")


@replicas.example
def one_pod_too_few_or_too_many() -> list[Execution]:
    up = Execution.start(replicas, desired=1, burst=500)
    down = Execution.start(replicas, desired=1, burst=500, pods=2, cached=2)
    for action in ("sync", "create_pod", "observe_creation"):
        up.take(action)
    for action in ("sync", "delete_pod", "observe_deletion"):
        down.take(action)
    return [up, down]
