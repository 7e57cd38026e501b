"""Round-robin iteration, so that one long sequence does not starve the others."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from itertools import islice


def interleave[T](rows: Iterable[Iterator[T]]) -> Iterator[T]:
    """Lazily yield the first item of each iterator, then the second of each, and so on."""
    waiting = deque(rows)
    while waiting:
        row = waiting.popleft()
        for item in islice(row, 1):
            yield item
            waiting.append(row)
