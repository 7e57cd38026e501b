"""Taking turns, so that a long row of things to try does not keep the others waiting."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import TypeVar

T = TypeVar("T")


def by_turns(rows: Iterable[Iterator[T]]) -> Iterator[T]:
    """The first of each row, then the second of each, and so on; none is made before its turn."""
    waiting = deque(rows)
    while waiting:
        row = waiting.popleft()
        for item in islice(row, 1):
            yield item
            waiting.append(row)
