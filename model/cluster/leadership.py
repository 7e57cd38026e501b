"""The election of leaders among the processes of a controller, as actions.

Rules of this file: which process may work is part of the process (``client/candidacy.py``), and how
it comes to lead are its programs (``client/leader_election.py``). A leader that has not renewed in
time ends at that very second, with all that it had in hand: so does a real one, whose deadline is a
timer of its own. One that works on beyond it is a fault, :class:`MissDeadline`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from attrs import frozen

from wavetank.model.client.candidacy import ELECTION, Candidacy
from wavetank.model.client.leader_election import campaign, release
from wavetank.model.cluster.cast import Cast
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.handling import end_process
from wavetank.model.cluster.observed import StoppedLeading
from wavetank.model.cluster.processes import spawn, start_process, with_process
from wavetank.model.evolve import evolve
from wavetank.model.faults import fault_rule
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action, Observation, Rule, Transition

Moved = Transition[ControlPlane]

MISS_DEADLINE = "miss deadline"
HANGS_FOR = 30
"""Seconds: twice as long as a lease lasts."""


@frozen
class Campaign(Action):
    """A process tries to get the lease of its component, or to keep it.

    ``process``: its name.
    """

    process: ProcessName

    def sentence(self) -> str:
        return f"{self.process} looks after the lease"


@frozen
class StopLeader(Action):
    """A leader is told to end, for an upgrade say. It stops its work, gives its lease back, and is
    started again.

    ``process``: its name.
    """

    process: ProcessName

    def sentence(self) -> str:
        return f"{self.process} is told to end, and started again"


@frozen
class MissDeadline(Action):
    """A leader's loop of renewals hangs for a while, and with it the timer that would end it,
    while its workers go on (kubernetes/kubernetes#65257).

    ``process``: its name.
    """

    process: ProcessName

    def sentence(self) -> str:
        return f"{self.process} stops renewing its lease, and works on"


def elects(plane: ControlPlane) -> bool:
    """Whether leaders are elected in this world."""
    return plane.config.controller_replicas > 1


def candidates(plane: ControlPlane) -> Iterator[Candidacy]:
    """How those processes stand that are up and take part in an election, by name."""
    if elects(plane):
        for process in plane.processes.values():
            if process.up and process.candidacy is not None:
                yield process.candidacy


def leaders(plane: ControlPlane) -> tuple[Candidacy, ...]:
    """The processes that hold themselves for a leader."""
    return tuple(each for each in candidates(plane) if each.leads)


def next_tries(plane: ControlPlane) -> Iterator[int]:
    """When candidates try next, on the clock of the world."""
    return (each.again for each in candidates(plane))


def why_not_campaign(plane: ControlPlane, action: Campaign) -> str | None:
    """Why the process has nothing to do for its election now, None when it has."""
    process = plane.processes[action.process]
    if process.candidacy is None:
        return "nobody is elected for what it does"
    if not process.up:
        return "it is down"
    if any(each.key == ELECTION for each in process.running.values()):
        return "it waits for an answer"
    return None if process.candidacy.again <= plane.clock else "it has just tried"


def end_late_leaders(cast: Cast, plane: ControlPlane) -> Moved:
    """Whoever has not renewed its lease by now ends."""
    seen: list[Observation] = []
    for each in leaders(plane):
        if each.until is not None and each.until <= plane.clock:
            plane = end_process(cast, plane, each.name)
            seen.append(StoppedLeading(each.name, "it could not renew its lease in time"))
    return Transition(plane, tuple(seen))


def _stop(cast: Cast, plane: ControlPlane, action: StopLeader) -> Moved:
    """Its last request is still to be sent when it is started again."""
    controller = cast[action.process]
    before = plane.processes[action.process].candidacy
    plane = start_process(end_process(cast, plane, action.process), controller)
    moved = spawn(plane, controller, ELECTION, release, (before,))
    seen = StoppedLeading(action.process, "it was told to end")
    return Transition(moved.world, (seen, *moved.observed))


def _miss_deadline(plane: ControlPlane, action: MissDeadline) -> Moved:
    process, end = plane.processes[action.process], plane.clock + HANGS_FOR
    assert process.candidacy is not None
    hanging = evolve(process.candidacy, again=end, until=end)
    return Transition(with_process(plane, evolve(process, candidacy=hanging)))


def _why_not_stop(plane: ControlPlane, action: StopLeader | MissDeadline) -> str | None:
    candidacy = plane.processes[action.process].candidacy
    return None if candidacy is not None and candidacy.leads else "it does not lead"


def _why_not_miss(plane: ControlPlane, action: MissDeadline) -> str | None:
    renews = any(each.key == ELECTION for each in plane.processes[action.process].running.values())
    return "it is renewing" if renews else _why_not_stop(plane, action)


def _processes(plane: ControlPlane) -> tuple[Sequence[ProcessName]]:
    return (plane.names,)


def leadership_rules(cast: Cast) -> tuple[Rule[ControlPlane], ...]:
    """The rules of the election."""

    def on_campaign(plane: ControlPlane, action: Campaign) -> Moved:
        candidacy = plane.processes[action.process].candidacy
        return spawn(plane, cast[action.process], ELECTION, campaign, (candidacy,))

    return (
        Rule(Campaign, on_campaign, _processes, why_not_campaign, weight=16, allowed=elects),
        fault_rule(
            "stop leader",
            StopLeader,
            lambda plane, action: _stop(cast, plane, action),
            _processes,
            _why_not_stop,
        ),
        fault_rule(MISS_DEADLINE, MissDeadline, _miss_deadline, _processes, _why_not_miss),
    )
