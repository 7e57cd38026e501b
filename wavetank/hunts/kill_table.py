"""How soon each driver finds each defect: hunt by hunt, each kept as soon as it is over."""

from __future__ import annotations

import json
from collections import Counter
from pathlib import Path
from statistics import median
from typing import Any

from attrs import asdict, evolve, field, frozen
from attrs.validators import instance_of

from wavetank.defects.defect import Anomaly
from wavetank.explore.own_code import own_files
from wavetank.hunts.fault_choice import spared, striking
from wavetank.hunts.hunt import HuntResult
from wavetank.hunts.order import Order
from wavetank.runs.failure import watched
from wavetank.support.code_digest import OF_HUNTS, code_digest
from wavetank.support.errors import BadInput
from wavetank.traces.replay import as_far_as_possible
from wavetank.traces.trace import Trace
from wavetank.traces.trace_file import replace_file
from wavetank.worlds import variants_of


@frozen
class Shot:
    """One hunt: ``steps`` and ``seconds`` of CPU time until its finding, or until its end.

    ``invariant``: what broke, "" for nothing; ``length``: of the shrunk trace. ``false_alarm``:
    what broke instead, and does so without the entry of the bank too.
    """

    steps: int = field(validator=instance_of(int))
    seconds: float = field(validator=instance_of((int, float)))
    invariant: str = field(default="", validator=instance_of(str))
    length: int = field(default=0, validator=instance_of(int))
    false_alarm: str = field(default="", validator=instance_of(str))

    @classmethod
    def of(cls, order: Order, result: HuntResult) -> Shot:
        """What the table wants to know of a hunt."""
        if not result.traces or result.found_after is None:
            return cls(result.steps, result.seconds)
        trace = result.traces[0]
        if order.defect is None or _breaks_without(order, trace):
            return cls(*result.found_after, false_alarm=trace.invariant)
        return cls(*result.found_after, trace.invariant, len(trace.actions))


def clean(order: Order) -> Order:
    """The same hunt without the entry.

    An anomaly is in the clean model: what it names is not asked, and the faults that no other hunt
    has do not strike.
    """
    if not isinstance(order.defect, Anomaly):
        return evolve(order, defect=None)
    usual = map(striking, (order.layer.config(), *variants_of(order.layer.name).values()))
    config = spared(order.config, sorted(striking(order.config).difference(*usual)))
    return evolve(order, config=config, defect=None, but=order.defect.breaks)


def _breaks_without(order: Order, trace: Trace) -> bool:
    """Whether those of its steps that the clean model can take break the same invariant."""
    without = clean(order)
    asked = [inv for inv in without.asked if inv.name == trace.invariant]
    if not asked:
        return False
    with watched():
        return bool(as_far_as_possible(trace, without.config, asked).findings)


class Shots:
    """The hunts that are ``known``, by name; with a ``path``, also those of earlier commands.

    Raises ``BadInput`` for a file of something else, or of other code.
    """

    def __init__(self, path: Path | None) -> None:
        self._path = path
        self._code = kept_of = code_digest(OF_HUNTS, own_files()) if path else ""
        self.known: dict[str, Shot] = {}
        try:
            if path is not None and path.exists():
                data = json.loads(path.read_text(encoding="utf-8"))
                self.known = {name: Shot(**shot) for name, shot in data["hunts"].items()}
                kept_of = data["code"]
        except (OSError, ValueError, LookupError, TypeError, AttributeError):
            raise BadInput(
                f"--keep {path}: expected a new file, or one that `wavetank bench defects` wrote"
            ) from None
        if kept_of != self._code:
            raise BadInput(
                f"--keep {path}: its hunts were made with other code, of wavetank or your own; "
                "expected a new file"
            )

    def add(self, name: str, shot: Shot) -> None:
        """One more is known. Raises ``BadInput`` when the file cannot be written."""
        self.known[name] = shot
        if self._path is not None:
            hunts = {name: asdict(shot) for name, shot in self.known.items()}
            kept = {"code": self._code, "hunts": hunts}
            replace_file(self._path, json.dumps(kept, indent=1) + "\n")


def order_for(defect: str, driver: str, budget: str) -> Order:
    """The hunt of a defect, with seconds of CPU time: the same on a crowded machine."""
    order = Order.of(defect=defect, budget=budget, driver=driver)
    return evolve(order, budget=evolve(order.budget, of_cpu=True))


def figures(shots: list[Shot]) -> dict[str, Any]:
    """One row. Medians are of all seeds, a miss counting as never: None unless most have found."""
    found = [shot for shot in shots if shot.invariant]
    never = [float("inf")] * (len(shots) - len(found))

    def middle(values: list[float]) -> float | None:
        return round(median(values + never), 3) if len(found) > len(never) else None

    return {
        "found": len(found),
        "seeds": len(shots),
        "broke": dict(Counter(shot.invariant for shot in found)),
        "false_alarms": dict(Counter(shot.false_alarm for shot in shots if shot.false_alarm)),
        "median_steps": middle([shot.steps for shot in found]),
        "median_seconds": middle([shot.seconds for shot in found]),
        "max_seconds": max((round(shot.seconds, 3) for shot in found), default=None),
        "length_min": min((shot.length for shot in found), default=None),
        "length_max": max((shot.length for shot in found), default=None),
    }
