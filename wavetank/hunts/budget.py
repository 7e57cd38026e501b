"""Time and step limits for a hunt."""

from __future__ import annotations

from math import inf

from attrs import frozen

from wavetank.support.errors import BadInput


@frozen
class Budget:
    """The limits of a hunt, in ``seconds`` and ``steps``. None means no limit.

    With ``of_cpu``, seconds are the process's CPU time.
    """

    seconds: float | None = None
    steps: int | None = None
    of_cpu: bool = False

    @classmethod
    def parse(cls, text: str) -> Budget:
        """Parse a duration (``"60s"``, ``"2m"``) or a number of steps (``"100000"``)."""
        number, unit = (text[:-1], text[-1]) if text[-1:] in ("s", "m") else (text, "")
        try:
            value = float(number) if unit else int(number.replace("_", ""))
        except ValueError:
            value = 0
        if not 0 < value < inf:
            raise BadInput(
                f"budget {text!r}: expected seconds like '60s', minutes like '2m' "
                "or a number of steps like '100000'"
            )
        if unit:
            return cls(seconds=value * (60 if unit == "m" else 1))
        return cls(steps=int(value))

    def __str__(self) -> str:
        parts = []
        if self.seconds is not None:
            parts.append(f"{self.seconds:g} s")
        if self.steps is not None:
            parts.append(f"{self.steps:,} steps")
        return " or ".join(parts) or "no limit"
