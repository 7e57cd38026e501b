"""The end of a scenario: the recovery phase, or one step of time if only heartbeats are due."""

from __future__ import annotations

from wavetank.core.runs.run import Run
from wavetank.invariants.deadlines.timers import events_in
from wavetank.invariants.invariant import is_user_declared
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import KUBELET

REST_SECONDS = 30
"""The time that the recovery phase takes in a cluster that has converged."""


def end_run(run: Run[ControlPlane], is_branch: bool) -> None:
    """Decide the liveness invariants of a run whose components have finished their work.

    A branch that has converged does not wait for pending timers.
    """
    is_at_rest = _is_at_rest(run)
    if (is_at_rest or is_branch) and _has_converged(run):
        if not is_at_rest:
            return
        before = run.world, run.readings
        if run.step(PassTime(REST_SECONDS)) or _has_converged(run):
            return
        run.roll_back(*before)
    run.settle()


def _is_at_rest(run: Run[ControlPlane]) -> bool:
    """Return whether nothing but heartbeats is due within ``REST_SECONDS``."""
    plane = run.world
    if plane.config.controller_replicas > 1 or run.checker.last_deadline(run.readings):
        return False
    for name, process in plane.processes.items():
        end = plane.now(process) + REST_SECONDS
        polls = not name.startswith(KUBELET) and any(when <= end for when, _ in process.later)
        if polls or process.queue or process.running:
            return False
    return all(wait > REST_SECONDS for wait in events_in(plane))


def _has_converged(run: Run[ControlPlane]) -> bool:
    """Return whether all liveness invariants hold now. A user's must also be seen to last."""
    statuses = run.checker.reached(run.world, run.readings)
    return not any(
        each.missing or (each.invariant.lasting and is_user_declared(each.invariant))
        for each in statuses
    )
