"""The functions that instrumented code calls, and the log that they write to."""

from __future__ import annotations

import operator
from collections.abc import Callable
from types import FunctionType
from typing import Any

_BELOW, _AT, _ABOVE = range(3)
"""The offsets of the goals of a comparison, by where its left side is relative to its right."""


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

    def ordering(
        compare: Callable[[Any, Any], Any], if_true: int, if_false: int
    ) -> Callable[..., Any]:
        def probe(goal: int, left: Any, right: Any) -> Any:
            result = compare(left, right)
            goal += _AT if left == right else if_true if result else if_false
            if not seen[goal]:
                hit(goal)
            return result

        return probe

    def winner(goal: int, choose: Callable[[Any, Any], Any], first: Any, second: Any) -> Any:
        result = choose(first, second)
        goal += result is not first
        if not seen[goal] and first != second:
            hit(goal)
        return result

    def size(goal: int, members: Any) -> Any:
        try:
            length = len(members)
        except TypeError, OverflowError:
            log.unsized.add(offset + goal)
            return members
        # The offsets 0, 1 and 2 mean none, one and several.
        goal += length if length < 2 else 2
        if not seen[goal]:
            hit(goal)
        return members

    return {
        "_probe_seen": seen,
        "_probe_hit": hit,
        "_probe_decide": decide,
        "_probe_value": value,
        "_probe_lt": ordering(operator.lt, _BELOW, _ABOVE),
        "_probe_le": ordering(operator.le, _BELOW, _ABOVE),
        "_probe_gt": ordering(operator.gt, _ABOVE, _BELOW),
        "_probe_ge": ordering(operator.ge, _ABOVE, _BELOW),
        "_probe_winner": winner,
        "_probe_size": size,
    }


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
