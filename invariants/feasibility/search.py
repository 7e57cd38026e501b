"""Depth-first search over the orders of moves, visiting each multiset of moves once."""

from __future__ import annotations

from collections.abc import Callable, Generator, Hashable
from hashlib import blake2b

from wavetank.invariants.feasibility.deadline import OutOfTime, TimeLeft, check_deadline

MAX_STATES = 2_000_000
"""Maximum number of visited states. Beyond it, the search ends as if it had timed out."""


def find_move_order[T: Hashable](
    moves: Callable[[], Generator[T]], is_done: Callable[[], bool], left: TimeLeft
) -> list[T] | None:
    """Return moves that reach the goal, or None if there are none. Raises ``OutOfTime``.

    ``moves`` applies each possible move, yields it and reverts it, also when the generator is
    closed, so the state is always restored. The same moves in any order must lead to the same
    state. States are identified by a 128-bit hash.
    """
    if is_done():
        return []
    move_hashes: dict[T, int] = {}
    visited: set[int] = set()
    path: list[T] = []
    stack = [(moves(), 0)]
    try:
        while stack:
            check_deadline(left)
            if len(visited) > MAX_STATES:
                raise OutOfTime
            untried, state = stack[-1]
            del path[len(stack) - 1 :]
            move = next(untried, None)
            if move is None:
                stack.pop()
                continue
            if move not in move_hashes:
                move_hashes[move] = int.from_bytes(
                    blake2b(b"%d" % len(move_hashes), digest_size=16).digest()
                )
            path.append(move)
            if is_done():
                return path
            # A state is the sum of its moves' hashes, so the order of the moves does not matter.
            next_state = state + move_hashes[move]
            if next_state not in visited:
                visited.add(next_state)
                stack.append((moves(), next_state))
        return None
    finally:
        for untried, _ in reversed(stack):
            untried.close()
