"""The functions that instrumented code calls, and the log that they write to."""

from __future__ import annotations

from collections.abc import Callable
from types import FunctionType
from typing import Any


class GoalHitLog:
    """The goals that all modules have reached.

    - ``pending``: maps each goal reached since the last ``drain`` to its module's table and its
      index there.
    - ``unsized``: the first goal of each loop that has received an object without a length.
    - ``speculating``: whether an operand is being evaluated speculatively; no probe counts then.
    """

    __slots__ = ("pending", "speculating", "unsized")

    def __init__(self) -> None:
        self.pending: dict[int, tuple[list[bool], int]] = {}
        self.unsized: set[int] = set()
        self.speculating = False

    def drain(self, among: set[int] | None = None) -> frozenset[int]:
        """Return the pending goals, or only those ``among`` some, and re-arm their probes."""
        goals = frozenset(self.pending if among is None else among.intersection(self.pending))
        for seen, index in map(self.pending.pop, goals):
            seen[index] = False
        return goals


def probe_globals(log: GoalHitLog, offset: int, count: int) -> dict[str, Any]:
    """Return the global names for a module whose ``count`` goals are numbered from ``offset``."""
    seen = [False] * count
    pending = log.pending

    def hit(goal: int) -> bool:
        if not log.speculating:
            pending[offset + goal] = seen, goal
            seen[goal] = True
        return True

    def decide(goal: int, *checks: FunctionType) -> bool:
        if not log.speculating:
            try:
                log.speculating = True
                decides = all(map(_is_condition_unmasked, checks))
            finally:
                log.speculating = False
            if decides:
                hit(goal)
        return True

    def value(goal: int, operand: Any, *checks: FunctionType) -> Any:
        if not operand:
            # The goal for false follows the goal for true.
            goal += 1
        if not seen[goal]:
            decide(goal, *checks) if checks else hit(goal)
        return operand

    def lt(goal: int, left: Any, right: Any) -> Any:
        result = left < right
        # In all four comparisons, the offsets 0, 1 and 2 mean below, at and above.
        goal += 0 if result else 1 if left == right else 2
        if not seen[goal]:
            hit(goal)
        return result

    def le(goal: int, left: Any, right: Any) -> Any:
        result = left <= right
        goal += 2 if not result else 1 if left == right else 0
        if not seen[goal]:
            hit(goal)
        return result

    def gt(goal: int, left: Any, right: Any) -> Any:
        result = left > right
        goal += 2 if result else 1 if left == right else 0
        if not seen[goal]:
            hit(goal)
        return result

    def ge(goal: int, left: Any, right: Any) -> Any:
        result = left >= right
        goal += 0 if not result else 1 if left == right else 2
        if not seen[goal]:
            hit(goal)
        return result

    def winner(goal: int, choose: Callable[[Any, Any], Any], first: Any, second: Any) -> Any:
        result = choose(first, second)
        goal += result is not first
        if not seen[goal] and first != second:
            hit(goal)
        return result

    def size(goal: int, members: Any) -> Any:
        try:
            length = len(members)
        except (TypeError, OverflowError):
            log.unsized.add(offset + goal)
            return members
        # The offsets 0, 1 and 2 mean none, one and several.
        goal += length if length < 2 else 2
        if not seen[goal]:
            hit(goal)
        return members

    functions: tuple[Any, ...] = (hit, decide, value, lt, le, gt, ge, winner, size)
    return {"_probe_seen": seen} | {f"_probe_{each.__name__}": each for each in functions}


def _is_condition_unmasked(check: FunctionType) -> bool:
    """Evaluate later operands. If that is unsafe or raises, the condition counts as deciding."""
    only_reads = check.__defaults__ == (True,)
    try:
        for cell in check.__closure__ or ():
            variable = cell.cell_contents
            if hasattr(type(variable), "__next__") or (not only_reads and _is_mutable(variable)):
                return True
        return bool(check())
    except Exception:
        return True


def _is_mutable(variable: object) -> bool:
    """Return whether a value is unhashable, or is a closure and so could change a variable."""
    return type(variable).__hash__ is None or (
        isinstance(variable, FunctionType) and variable.__closure__ is not None
    )
