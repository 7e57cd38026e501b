"""Depth first through all orders of some steps, each set of steps once."""

from __future__ import annotations

from collections.abc import Callable, Generator, Hashable
from hashlib import blake2b
from typing import TypeVar

from wavetank.invariants.feasibility.deadline import OutOfTime, TimeLeft, check_deadline

T = TypeVar("T", bound=Hashable)

MAX_STATES = 2_000_000
"""So many states are remembered at most; then the search ends as if its time were up."""


def find_order(
    moves: Callable[[], Generator[T]], is_done: Callable[[], bool], left: TimeLeft
) -> list[T] | None:
    """Moves after which all is done; None when there are none such. Raises ``OutOfTime``.

    ``moves`` makes each move that is possible now, yields it, and takes it back, also when it is
    closed: the state is afterwards as it was before. The same moves in another order must lead to
    the same state. States are told apart by 128 bits.
    """
    if is_done():
        return []
    marks: dict[T, int] = {}
    seen: set[int] = set()
    path: list[T] = []
    stack = [(moves(), 0)]
    try:
        while stack:
            check_deadline(left)
            if len(seen) > MAX_STATES:
                raise OutOfTime
            open_moves, state = stack[-1]
            del path[len(stack) - 1 :]
            move = next(open_moves, None)
            if move is None:
                stack.pop()
                continue
            if move not in marks:
                marks[move] = int.from_bytes(blake2b(b"%d" % len(marks), digest_size=16).digest())
            path.append(move)
            if is_done():
                return path
            after = state + marks[move]
            if after not in seen:
                seen.add(after)
                stack.append((moves(), after))
        return None
    finally:
        for open_moves, _ in reversed(stack):
            open_moves.close()
