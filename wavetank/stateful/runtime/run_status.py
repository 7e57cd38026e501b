"""Who drives a run, and how far it has got."""

from __future__ import annotations

from enum import Enum, IntEnum, auto


class RunMode(Enum):
    """Who drives an instance."""

    LIVE = auto()
    """Hypothesis, or the user's plain code."""

    REPLAY = auto()
    """wavetank, from a script or a timeline."""


class RunPhase(IntEnum):
    """How far a run has got. Only ``IN_RULE`` is followed by an earlier phase."""

    CONSTRUCTING = auto()
    """``__init__`` has not returned, so the user's invariants may lack their attributes."""

    BETWEEN_RULES = auto()
    """Each action is an entry of the script, and is checked at once."""

    IN_RULE = auto()
    """A rule of the user's is running. The whole call is one entry of the script."""

    RECOVERY = auto()
    """The faults have stopped, and the system must converge."""

    NOT_RECOVERED = auto()
    """The system has not converged: a liveness invariant is violated."""

    TEARDOWN = auto()
    """``teardown`` has been called on the converged system."""

    CLEANUP = auto()
    """``teardown`` has been called after a run that was cut short, only to release resources."""
