"""The parts of one run of a test function. A machine's procedure has only the second."""

from __future__ import annotations

from enum import Enum, auto


class Stage(Enum):
    """What the procedure's own thread is doing."""

    FIXTURES = auto()
    """It sets them up or tears them down. Nothing is injected."""

    FUNCTION = auto()
    """Only this can be killed, and ``within`` applies only to this."""

    PLAY_ON = auto()
    """It waits until the claims are decided."""
