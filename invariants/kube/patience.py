"""How long a control plane may rightly take to come to rest: the bound of its ``eventually``.

Rules of this file: the bound is computed from the objects as the calm finds them, and never from
how far they get, so that what does not move runs into it.
"""

from __future__ import annotations

from wavetank.invariants.kube.rollouts import bounds_of
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.workloads import Deployment
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.same import once

SECONDS_A_ROUND = 10
"""What passes in one round of the fair schedule, see :mod:`model.cluster.calm`."""

ROUNDS = 60
"""Ten minutes, twice the default toleration: for all that does not depend on a rollout's size."""

ROUNDS_A_BATCH = 3
"""For the pods of one batch to be made, seen and counted, and as many old ones to go."""

LONG_GRACE = 60
"""Seconds; shorter grace periods are within ``ROUNDS``."""

LONGEST = 360
"""An hour: rollouts that rightly take longer are not waited for."""


def rounds_to_rest(plane: ControlPlane) -> int:
    """Rounds of the fair schedule in which every rollout that is waited for can come to its end."""
    rollouts = [
        rollout_rounds(each)
        for each in plane.objects(Deployment.kind)
        if not is_deleting(each) and is_waited_for(each)
    ]
    rollouts += [
        _rounds(owner.spec.replicas, _as_it_seems(plane, owner.spec.min_ready_seconds))
        for owner in plane.objects(StatefulSet.kind)
    ]
    rollouts += [
        _rounds(len(plane.nodes), _as_it_seems(plane, owner.spec.min_ready_seconds))
        for owner in plane.objects(DaemonSet.kind)
    ]
    rollouts += [  # the cpu of the pods that one step adds counts when they seem ready
        scaler.spec.max_replicas * _skew(plane) // SECONDS_A_ROUND
        for scaler in plane.objects("HorizontalPodAutoscaler")
    ]
    return ROUNDS + min(max(rollouts, default=0), LONGEST) + _rounds_to_stop(plane)


def _as_it_seems(plane: ControlPlane, min_ready_seconds: int) -> int:
    """A kubelet whose clock is ahead tells of a readiness that begins so much later."""
    return min_ready_seconds and min_ready_seconds + _skew(plane)


def _skew(plane: ControlPlane) -> int:
    return max(each.skew for each in plane.processes.values())


@once
def _rounds_to_stop(plane: ControlPlane) -> int:
    """For pods with a preStop hook to use up a long grace period, one after the other."""
    kinds = (Deployment.kind, StatefulSet.kind, DaemonSet.kind)
    specs = [owner.spec.template.spec for kind in kinds for owner in plane.objects(kind)]
    return sum(
        grace // SECONDS_A_ROUND
        for spec in (*specs, *(pod.spec for pod in plane.objects("Pod")))
        if (grace := spec.termination_grace_period_seconds or 0) > LONG_GRACE
        and any("preStop" in (each.rest.get("lifecycle") or ()) for each in spec.containers)
    )


def is_waited_for(deployment: Deployment) -> bool:
    """Whether its rollout, with nothing in its way, is over before the calm is."""
    return rollout_rounds(deployment) <= LONGEST


def rollout_rounds(deployment: Deployment) -> int:
    """Rounds that a rollout may rightly take: batch by batch, each ready for ``minReadySeconds``.

    A batch is as many pods as there may be too many or too few.
    """
    bounds = bounds_of(deployment)
    at_once = max(1, bounds.most - bounds.least)
    return _rounds(-(-deployment.spec.replicas // at_once), deployment.spec.min_ready_seconds)


def _rounds(batches: int, min_ready_seconds: int) -> int:
    """Rounds for so many batches, and one to begin with."""
    ready = -(-min_ready_seconds // SECONDS_A_ROUND)
    return (1 + batches) * (ROUNDS_A_BATCH + ready)
