"""User operations that are no API requests: waiting, and restarting or upgrading the operator.

They are part of a plan like any other, so their runs are confirmed, shrunk and retested alike.
"""

from __future__ import annotations

from wavetank.programs.operators.user_operations import UserOperation

WAIT_METHOD = "WAIT"
"""The method of an operation that makes the end of a run later by ``body`` seconds."""

RESTART_OPERATION = UserOperation("restarts the operator", "RESTART", "")

UPGRADE_OPERATION = UserOperation("upgrades the operator", "UPGRADE", "")
"""A run with this operation begins with the old version of the operator."""


def wait_operation(seconds: float) -> UserOperation:
    """Return the operation that lets ``seconds`` pass."""
    return UserOperation(
        f"changes nothing for {format_duration(seconds)}", WAIT_METHOD, "", str(seconds)
    )


def format_duration(seconds: float) -> str:
    """Return a duration as an option takes it, in the largest unit that divides it: ``36h``."""
    units = (("d", 86400), ("h", 3600), ("m", 60))
    unit, size = next((each for each in units if seconds % each[1] == 0), ("s", 1))
    return f"{seconds / size:.10g}{unit}"
