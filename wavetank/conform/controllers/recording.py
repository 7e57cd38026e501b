"""A kind of recorded decision, and what came of asking the model for one."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

from attrs import field, frozen

from wavetank.conform.result import Result, diff_json


def _as_recorded(expected: Any) -> Any:
    return expected


@frozen
class Recording:
    """How the cases of one kind are asked of a controller.

    ``name``: as the table has it. ``fields``: of a case's input, by which the kind is known.
    ``decided(input)``: makes a world of the input, runs the controller over it and says what it
    has asked the API for, in the recording's words. ``expected(recorded)``: what such requests can
    show of the recorded decision. ``bounded(input, expected)``: the same where the rest of the
    controller bounds it, None where it does not.
    """

    name: str
    fields: frozenset[str]
    decided: Callable[[Any], Any] = field(eq=False)
    expected: Callable[[Any], Any] = field(default=_as_recorded, eq=False)
    bounded: Callable[[Any, Any], Any] | None = field(default=None, eq=False)


@frozen
class Case:
    """A recorded decision: ``recording``, its kind; ``name``, its id in the file; ``at``, file and
    line; ``given``, the input; ``recorded``, what the real controller has decided."""

    recording: Recording
    name: str
    at: str
    given: Any
    recorded: Any


@frozen
class Outcome(Result):
    """A ``case``, with what was ``expected`` and what the model has ``decided``, as JSON data.

    ``crash``: the exception when the model has failed, "" otherwise.
    """

    case: Case
    expected: Any
    decided: Any
    crash: str = ""

    @property
    def agrees(self) -> bool:
        """Whether the model decides what the real controller did."""
        return not self.crash and bool(self.expected == self.decided)

    @property
    def differing(self) -> tuple[str, ...]:
        """What differs: the fields of the decision, ``crash`` when the model has failed."""
        if self.crash:
            return ("crash",)
        expected, decided = self.expected, self.decided
        if not isinstance(expected, dict) or not isinstance(decided, dict):
            return () if self.agrees else ("decision",)
        names = sorted({*expected, *decided})
        return tuple(name for name in names if expected.get(name) != decided.get(name))

    def difference(self) -> str:
        """The input, and a unified diff from the recorded decision to the model's."""
        where = f"{self.case.at}: {self.location}"
        given = f"{where}\n  given {json.dumps(self.case.given, sort_keys=True)}\n"
        if self.crash:
            return f"{given}  the model fails: {self.crash}\n"
        return given + diff_json(self.expected, self.decided)

    @property
    def location(self) -> str:
        return f"{self.case.recording.name} {self.case.name}"

    def as_json(self) -> dict[str, Any]:
        return {
            "recording": self.case.recording.name,
            "case": self.case.name,
            "at": self.case.at,
            "input": self.case.given,
            "recorded": self.expected,
            "model": self.decided,
            "crash": self.crash or None,
        }
