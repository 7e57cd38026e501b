"""The parts of one run of a test function. A machine's procedure has only the second."""

from __future__ import annotations

from enum import Enum, auto


class Stage(Enum):
    """What the procedure's own thread is doing."""

    FIXTURES = auto()
    """The thread sets fixtures up or tears them down. Nothing is injected."""

    FUNCTION = auto()
    """The test function runs. Only this stage can be killed, and only here ``within`` applies."""

    PLAY_ON = auto()
    """The function has returned, and the thread waits until the claims are decided."""
