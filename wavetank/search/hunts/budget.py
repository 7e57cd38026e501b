"""Time and step limits for a hunt."""

from __future__ import annotations

from math import inf

from wavetank.core.errors import BadInput, truncate_name
from wavetank.model.values import frozen

UNIT_SECONDS = {"s": 1, "m": 60, "h": 3600, "d": 86400}


def parse_seconds(text: str) -> float | None:
    """Return the seconds in ``30``, ``30s``, ``2m`` or ``1h``; None unless positive and finite."""
    has_unit = text[-1:] in UNIT_SECONDS
    try:
        value = float(text[:-1]) * UNIT_SECONDS[text[-1]] if has_unit else float(text)
    except ValueError:
        return None
    return value if 0 < value < inf else None


@frozen
class Budget:
    """The limits of a hunt, in ``seconds`` and ``steps``. None means no limit.

    With ``of_cpu``, seconds are the process's CPU time.
    """

    seconds: float | None = None
    steps: int | None = None
    of_cpu: bool = False

    @classmethod
    def parse(cls, text: str | Budget) -> Budget:
        """Parse a duration (``"60s"``, ``"2m"``) or a number of steps (``"100000"``).

        A ``Budget`` is returned as it is.
        """
        if isinstance(text, Budget):
            return text
        if text[-1:] in UNIT_SECONDS and (seconds := parse_seconds(text)):
            return cls(seconds=seconds)
        try:
            steps = int(text.replace("_", ""))
        except ValueError:
            steps = 0
        if steps < 1:
            raise BadInput(
                f"budget {truncate_name(text)!r}: expected a duration such as 60s or 2m, "
                "or a number of steps such as 100000"
            )
        return cls(steps=steps)

    def __str__(self) -> str:
        parts = []
        if self.seconds is not None:
            parts.append(f"{self.seconds:g} s")
        if self.steps is not None:
            parts.append(f"{self.steps:,} steps")
        return " or ".join(parts) or "no limit"
