"""The state machines of a run with an operator process.

A run has up to four, which are independent. Each is one attribute that only :func:`next_state`
changes. This module has no clock and no I/O: the runs decide when an event occurs, and what a state
means for requests and timers.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum, auto
from typing import cast


class Event(Enum):
    """What moves a state machine."""

    START = auto()
    RESOURCE_REQUEST = auto()
    CLOCK_JUMP = auto()
    POLL = auto()
    BEGIN_FAILOVER = auto()
    CUT_OFF_LEADER = auto()
    TAKE_OVER = auto()
    SPIN = auto()
    KEEP_WRITING = auto()
    STOP_LOOKING = auto()


class Connection(Enum):
    """Whether the operator has requested a resource: never, since its start, or before that."""

    NEW = auto()
    READY = auto()
    RESTARTING = auto()


class Clock(Enum):
    """Whether simulated time has jumped since the operator last polled."""

    STEADY = auto()
    JUMPED = auto()


class Failover(Enum):
    """How far a second replica has got. One that cannot get further stays in its state."""

    NOT_BEGUN = auto()
    STANDING_BY = auto()
    LEADER_CUT_OFF = auto()
    TAKEN_OVER = auto()


class Ending(Enum):
    """What the operator does when a run ends.

    - ``IDLE``: nothing, as far as is known.
    - ``HOT_LOOP``: it updates one object without faults, until the run is cut short.
    - ``RESTLESS``: it still writes without a pause when it should have converged.
    - ``ASLEEP``: it has no watch and has stopped polling, so a long timer may be pending.
    """

    IDLE = auto()
    HOT_LOOP = auto()
    RESTLESS = auto()
    ASLEEP = auto()


TRANSITIONS: Mapping[Enum, Mapping[Event, Enum]] = {
    Connection.NEW: {Event.RESOURCE_REQUEST: Connection.READY},
    Connection.READY: {Event.START: Connection.RESTARTING},
    Connection.RESTARTING: {Event.RESOURCE_REQUEST: Connection.READY},
    Clock.STEADY: {Event.CLOCK_JUMP: Clock.JUMPED},
    Clock.JUMPED: {Event.POLL: Clock.STEADY},
    Failover.NOT_BEGUN: {Event.BEGIN_FAILOVER: Failover.STANDING_BY},
    Failover.STANDING_BY: {Event.CUT_OFF_LEADER: Failover.LEADER_CUT_OFF},
    Failover.LEADER_CUT_OFF: {Event.TAKE_OVER: Failover.TAKEN_OVER},
    Failover.TAKEN_OVER: {},
    Ending.IDLE: {
        Event.SPIN: Ending.HOT_LOOP,
        Event.KEEP_WRITING: Ending.RESTLESS,
        Event.STOP_LOOKING: Ending.ASLEEP,
    },
    Ending.HOT_LOOP: {},
    Ending.RESTLESS: {},
    Ending.ASLEEP: {},
}
"""The next state, by state and event. Any other event leaves a state as it is."""


def next_state[State: (Connection, Clock, Failover, Ending)](state: State, event: Event) -> State:
    """Return the state after an event."""
    return cast(State, TRANSITIONS[state].get(event, state))
