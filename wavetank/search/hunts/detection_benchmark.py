"""Bug detection benchmark: measures how quickly each driver finds each defect.

Each hunt's result is saved as soon as the hunt ends.
"""

from __future__ import annotations

import json
from collections import Counter
from pathlib import Path
from statistics import median
from typing import Any

from attrs import asdict, evolve, field, frozen
from attrs.validators import instance_of

from wavetank.core.defects.defect import Anomaly
from wavetank.core.errors import BadInput
from wavetank.core.models import variants_of
from wavetank.core.modules.code_digest import HUNT_PACKAGES, code_digest
from wavetank.core.runs.step_failures import hang_watchdog
from wavetank.core.traces.replay import run_enabled_steps
from wavetank.core.traces.trace import Trace
from wavetank.core.traces.trace_file import replace_file
from wavetank.search.explore.user_code import find_user_files
from wavetank.search.hunts.budget import Budget
from wavetank.search.hunts.fault_filter import disable_faults, enabled_faults
from wavetank.search.hunts.hunt import HuntResult
from wavetank.search.hunts.request import HuntRequest


@frozen
class DetectionResult:
    """The result of one hunt.

    - ``steps``, ``seconds``: steps and CPU time until the finding, or until the hunt ended.
    - ``invariant``: the violated invariant, or "".
    - ``length``: the number of steps in the shrunk trace.
    - ``false_alarm``: an invariant that was violated instead, and is also violated without the
      defect.
    """

    steps: int = field(validator=instance_of(int))
    seconds: float = field(validator=instance_of((int, float)))
    invariant: str = field(default="", validator=instance_of(str))
    length: int = field(default=0, validator=instance_of(int))
    false_alarm: str = field(default="", validator=instance_of(str))

    @classmethod
    def of(cls, order: HuntRequest, result: HuntResult) -> DetectionResult:
        """Extract the benchmark's measurements from a hunt's result."""
        if not result.traces or result.found_after is None:
            return cls(result.steps, result.seconds)
        trace = result.traces[0]
        if order.defect is None or _fails_without_defect(order, trace):
            return cls(*result.found_after, false_alarm=trace.invariant)
        return cls(*result.found_after, trace.invariant, len(trace.actions))


def without_defect(order: HuntRequest) -> HuntRequest:
    """Return the same hunt without the defect.

    An anomaly is part of the unmodified model. For an anomaly, the invariants that it violates are
    skipped, and faults that no other configuration enables are disabled.
    """
    if not isinstance(order.defect, Anomaly):
        return evolve(order, defect=None)
    usual = map(enabled_faults, (order.model.config(), *variants_of(order.model.name).values()))
    config = disable_faults(order.config, sorted(enabled_faults(order.config).difference(*usual)))
    return evolve(order, config=config, defect=None, but=order.defect.breaks)


def _fails_without_defect(order: HuntRequest, trace: Trace) -> bool:
    """Return whether the trace's steps, as far as possible without the defect, violate the same
    invariant.
    """
    baseline = without_defect(order)
    invariants = [inv for inv in baseline.asked if inv.name == trace.invariant]
    if not invariants:
        return False
    config = trace.config if order.swarm else baseline.config
    with hang_watchdog():
        return bool(run_enabled_steps(trace, config, invariants).findings)


class DetectionCache:
    """Hunt results by name (``known``). With a ``path``, they persist between commands.

    Raises ``BadInput`` if the file has another format or was written by different code.
    """

    def __init__(self, path: Path | None) -> None:
        self._path = path
        self._code = stored_digest = code_digest(HUNT_PACKAGES, find_user_files()) if path else ""
        self.known: dict[str, DetectionResult] = {}
        try:
            if path is not None and path.exists():
                data = json.loads(path.read_text(encoding="utf-8"))
                self.known = {name: DetectionResult(**shot) for name, shot in data["hunts"].items()}
                stored_digest = data["code"]
        except OSError, ValueError, LookupError, TypeError, AttributeError:
            raise BadInput(
                f"--keep {path}: expected a new file, or one that `wavetank bench defects` wrote"
            ) from None
        if stored_digest != self._code:
            raise BadInput(
                f"--keep {path}: its results are from a different version of wavetank or of "
                "your extensions; use a new file"
            )

    def add(self, name: str, shot: DetectionResult) -> None:
        """Store a result. Raises ``BadInput`` if the file cannot be written."""
        self.known[name] = shot
        if self._path is not None:
            hunts = {name: asdict(shot) for name, shot in self.known.items()}
            data = {"code": self._code, "hunts": hunts}
            replace_file(self._path, json.dumps(data, indent=1) + "\n")


def build_benchmark_request(
    defect: str, driver: str, budget: str | Budget, *, hints: bool = True
) -> HuntRequest:
    """Return the hunt for a defect, with its budget in CPU time so that load has no effect."""
    order = HuntRequest.of(defect=defect, budget=budget, driver=driver, hints=hints)
    return evolve(order, budget=evolve(order.budget, of_cpu=True))


def summarize_detections(shots: list[DetectionResult]) -> dict[str, Any]:
    """Summarize the results of several seeds as one table row.

    Medians include all seeds, with a miss counted as infinite; they are None unless most seeds
    found the defect.
    """
    found = [shot for shot in shots if shot.invariant]
    misses = [float("inf")] * (len(shots) - len(found))

    def middle(values: list[float]) -> float | None:
        return round(median(values + misses), 3) if len(found) > len(misses) else None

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
