"""Actions that advance time, by a number of seconds or until a timer is due.

Each action's class, guard and step function are defined here. All clocks advance together. Timers
that are due add their keys to the work queues, but no reconcile runs yet. All timers are in
``Process.later``: heartbeats, grace periods, retries, and the expiry of expectations, which adds no
key.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import Cast
from wavetank.model.cluster.leadership import end_late_leaders, next_tries
from wavetank.model.cluster.processes import wake
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.kubelet.kubelet import kubelet_of
from wavetank.model.machines.container_timeline import next_end
from wavetank.model.values import frozen

PASSING = (10, 60, 310)
"""Time steps in seconds, sized for a heartbeat, a grace period and an expectation timeout."""

PASSING_WITH_LEADERS = (10, 5)
"""Time steps in seconds under leader election, short enough for leaders to renew their leases."""

STEPS = (0, 1, 2)
"""The choices of timer for :class:`PassUntilDue`: the next, the second or the third."""


@frozen
class PassTime(Action):
    """All clocks advance.

    ``seconds``: the amount of time that passes.
    """

    seconds: int = 10

    def sentence(self) -> str:
        return f"{self.seconds} seconds pass"


@frozen
class PassUntilDue(Action):
    """Time advances until the next timer is due or, with ``step`` 1 or 2, a later one.

    This reaches every timer, even one that is much shorter than the others.
    """

    step: int = 0

    def sentence(self) -> str:
        which = ("next", "second", "third")[self.step] if self.step < 3 else f"{self.step + 1}th"
        return f"time advances until the {which} timer fires"


def due_in(plane: ControlPlane) -> tuple[int, ...]:
    """Return the distinct delays in seconds until the pending timers are due, in ascending
    order.
    """
    waits = {when - plane.clock for when in next_tries(plane)}
    waits |= {
        when - process.skew - plane.clock
        for process in plane.processes.values()
        for when, _ in process.later
    }
    if plane.config.behaviours:
        waits |= set(_ends_in(plane))
    return tuple(sorted(wait for wait in waits if wait > 0))


def _ends_in(plane: ControlPlane) -> Iterator[int]:
    """Yield, for each machine, the seconds until its next container exit with a known time."""
    for node, machine in plane.machines.items():
        when = next_end(machine)
        if when is not None:
            yield when - plane.now(plane.processes[kubelet_of(node)])


def passed(cast: Cast, plane: ControlPlane, seconds: int) -> Transition[ControlPlane]:
    """Return the control plane ``seconds`` later."""
    return end_late_leaders(cast, wake(evolve(plane, clock=plane.clock + seconds)))


def _passing(plane: ControlPlane) -> tuple[tuple[int, ...]]:
    return (PASSING if plane.config.controller_replicas == 1 else PASSING_WITH_LEADERS,)


def _why_not_pass(plane: ControlPlane, action: PassTime) -> str | None:
    if plane.config.controller_replicas == 1 or action.seconds <= max(PASSING_WITH_LEADERS):
        return None
    return "every leader would lose its Lease; with leader election, time advances in smaller steps"


def _why_not_until_due(plane: ControlPlane, action: PassUntilDue) -> str | None:
    timers = len(due_in(plane))
    if action.step < timers:
        return None
    return "not enough timers are pending" if timers else "no timer is pending"


def clock_rules(cast: Cast) -> tuple[Rule[ControlPlane], ...]:
    """Return the rules that advance time."""
    return (
        Rule(
            PassTime,
            lambda plane, action: passed(cast, plane, action.seconds),
            _passing,
            _why_not_pass,
            weight=2,
        ),
        Rule(
            PassUntilDue,
            lambda plane, action: passed(cast, plane, due_in(plane)[action.step]),
            lambda plane: (STEPS,),
            _why_not_until_due,
            weight=1,
        ),
    )
