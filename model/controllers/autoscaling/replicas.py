"""How many pods a metric asks for.

Models ``ReplicaCalculator`` (pkg/controller/podautoscaler/replica_calculator.go). Rules of this
file: where the code computes in floating point, the same operations in the same order are done
here, since a number rounded up may hang on the last bit. A change within the tolerance is none, and
what is guessed of pods without a metric never turns the direction round.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from math import ceil

from attrs import frozen

from wavetank.model.api.meta import condition, is_deleting
from wavetank.model.api.pod import READY, Pod
from wavetank.model.sorts import Moment

TOLERANCE = 0.1
"""A usage that is off its target by this share, or less, is left as it is."""

CPU_INITIALIZATION = 300
"""Seconds after its start for which a pod's cpu counts only while it is ready."""

INITIAL_READINESS = 30
"""Seconds after its start within which a pod that is not ready has never been so."""

WINDOW = 30
"""Seconds over which cpu is measured: a sample is of use that long after a pod got ready."""

NO_METRICS = "did not receive metrics for any ready pods"


@frozen
class Proposal:
    """``replicas``: how many pods a metric asks for. ``usage``: what was measured, the average of a
    pod in thousandths; ``percent``: of what they request, None where that is not looked at."""

    replicas: int
    usage: int
    percent: int | None = None


@frozen
class Measured:
    """What there is to decide from.

    ``pods``: of the target; ``current``: how many it is to have now; ``usage``: of each pod, in
    thousandths, by name. ``resource``: that is measured, "" for a metric that is none. ``now``: in
    seconds on the autoscaler's clock. ``as_of_1_20``: as in that release an average may lead to
    more pods though each uses little (kubernetes/kubernetes#102910), and a pod without a metric is
    taken to use what it requests though the target is higher.
    """

    pods: Sequence[Pod]
    current: int
    usage: Mapping[str, int]
    resource: str
    now: Moment
    as_of_1_20: bool


def _grouped(of: Measured) -> tuple[dict[str, int], list[str], list[str]]:
    """The usage that counts; the pods whose usage says nothing yet; those without a metric."""
    counted, unready, missing = {}, [], []
    for pod in of.pods:
        name = pod.metadata.name
        if is_deleting(pod) or pod.status.phase == "Failed":
            continue
        if pod.status.phase == "Pending":
            unready.append(name)
        elif name not in of.usage:
            missing.append(name)
        elif of.resource == "cpu" and _is_starting(pod, of.now):
            unready.append(name)
        else:
            counted[name] = of.usage[name]
    return counted, unready, missing


def _is_starting(pod: Pod, now: int) -> bool:
    """Whether what the pod uses of cpu is only what it takes to start."""
    ready, began = condition(pod.status.conditions, READY), pod.status.start_time
    if ready is None or began is None:
        return True
    since = ready.last_transition_time or began
    if began + CPU_INITIALIZATION > now:
        return ready.status == "False" or now < since + WINDOW
    return ready.status == "False" and began + INITIAL_READINESS > since


def for_resource(of: Measured, requests: Mapping[str, int], target: int) -> Proposal | str:
    """For a share of what pods request, ``target`` in percent; or why there is no telling."""

    def percent(usage: Mapping[str, int]) -> int:
        return sum(usage.values()) * 100 // sum(requests[name] for name in usage)

    counted = _grouped(of)[0]
    if not any(requests[name] for name in counted):
        return NO_METRICS
    fallback = 100 if of.as_of_1_20 else max(100, target)
    guess = {name: amount * fallback // 100 for name, amount in requests.items()}
    replicas = _proposed(of, lambda usage: percent(usage) / target, guess, may_turn=False)
    return Proposal(replicas, _average(counted), percent(counted))


def for_average(of: Measured, target: int) -> Proposal | str:
    """For so much a pod, ``target`` in thousandths; or why there is no telling."""
    counted = _grouped(of)[0]
    if not counted:
        return NO_METRICS
    guess = {pod.metadata.name: target for pod in of.pods}
    replicas = _proposed(of, lambda usage: _average(usage) / target, guess, may_turn=of.as_of_1_20)
    return Proposal(replicas, _average(counted))


def _average(usage: Mapping[str, int]) -> int:
    return sum(usage.values()) // len(usage)


def _proposed(
    of: Measured,
    ratio: Callable[[Mapping[str, int]], float],
    guess: Mapping[str, int],
    *,
    may_turn: bool,
) -> int:
    """The replicas.

    ``ratio``: of usage to target. ``guess``: what a pod without a metric uses when fewer would do.
    ``may_turn``: a low usage may lead to more pods, a high one to fewer.
    """
    counted, unready, missing = _grouped(of)
    first = ratio(counted)
    if first > 1.0:
        guessed = dict.fromkeys((*missing, *unready), 0)
    elif first < 1.0:
        guessed = {name: guess[name] for name in missing}
    else:
        guessed = dict.fromkeys(missing if may_turn else (), 0)
    second = ratio(counted | guessed)
    if _is_tolerated(of, second) or (first - 1.0) * (second - 1.0) < 0:
        return of.current
    replicas = ceil(second * len(counted | guessed))
    if may_turn or not guessed:
        return replicas
    return min(replicas, of.current) if second < 1.0 else max(replicas, of.current)


def _is_tolerated(of: Measured, ratio: float) -> bool:
    """Whether a usage is near enough to its target to be left alone; just 1.1 was not in 1.20."""
    if of.as_of_1_20:
        return abs(1.0 - ratio) <= TOLERANCE
    return 1.0 - TOLERANCE <= ratio <= 1.0 + TOLERANCE


def for_object(of: Measured, usage: int, target: int) -> Proposal | str:
    """For the metric of an object, or an external one, as a whole; or why there is no telling."""
    ratio = usage / target
    if of.current == 0:
        return Proposal(ceil(ratio), usage)
    if _is_tolerated(of, ratio):
        return Proposal(of.current, usage)
    if not of.pods:
        return "no pods returned by selector while calculating replica count"
    ready = sum(pod.status.phase == "Running" and pod.status.ready for pod in of.pods)
    return Proposal(ceil(ratio * ready), usage)


def for_object_per_pod(of: Measured, there: int, usage: int, target: int) -> Proposal:
    """For the same, shared among the pods that are ``there`` by the status of their owner."""
    if there == 0:
        return Proposal(ceil(usage / target), usage)
    is_near = _is_tolerated(of, usage / (target * there))
    return Proposal(there if is_near else ceil(usage / target), ceil(usage / there))
