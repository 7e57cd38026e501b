"""The end of a scenario: the recovery phase, or one step of time if only heartbeats are due."""

from __future__ import annotations

from wavetank.core.runs.run import Run
from wavetank.invariants.deadlines.timers import seconds_until_timers
from wavetank.invariants.invariant import is_user_declared
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX

CONVERGED_RECOVERY_SECONDS = 30
"""The time that the recovery phase takes in a cluster that has converged."""


def check_liveness_at_end(run: Run[ControlPlane], is_branch: bool) -> None:
    """Decide the liveness invariants of a run whose components have finished their work.

    A branch that has converged does not wait for pending timers.
    """
    is_at_rest = _is_quiescent(run)
    if (is_at_rest or is_branch) and _has_converged(run):
        if not is_at_rest:
            return
        before = run.state, run.readings
        if run.step(PassTime(CONVERGED_RECOVERY_SECONDS)) or _has_converged(run):
            return
        run.roll_back(*before)
    run.settle()


def _is_quiescent(run: Run[ControlPlane]) -> bool:
    """Return whether nothing but heartbeats is due within ``CONVERGED_RECOVERY_SECONDS``."""
    plane = run.state
    if plane.config.controller_replicas > 1 or run.checker.last_deadline(run.readings):
        return False
    for name, process in plane.processes.items():
        end = plane.now(process) + CONVERGED_RECOVERY_SECONDS
        has_timer_due = not name.startswith(KUBELET_PREFIX) and any(
            when <= end for when, _ in process.later
        )
        if has_timer_due or process.queue or process.running:
            return False
    return all(wait > CONVERGED_RECOVERY_SECONDS for wait in seconds_until_timers(plane))


def _has_converged(run: Run[ControlPlane]) -> bool:
    """Return whether all liveness invariants hold now. A user's must also be seen to last."""
    statuses = run.checker.reached(run.state, run.readings)
    return not any(
        each.missing or (each.invariant.lasting and is_user_declared(each.invariant))
        for each in statuses
    )
