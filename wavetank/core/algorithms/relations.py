"""Searches in a directed graph."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence


def reachable[T](roots: Iterable[T], successors: Callable[[T], Iterable[T]]) -> list[T]:
    """Return the roots and everything that they lead to, once each.

    The order is depth first, beginning with the last root and with the last successor.
    """
    found: dict[T, None] = {}
    pending = list(roots)
    while pending:
        if (item := pending.pop()) not in found:
            found[item] = None
            pending += successors(item)
    return list(found)


def shortest_cycle[K, T](
    start: K, edges: Mapping[K, Sequence[T]], target: Callable[[T], K]
) -> list[T]:
    """Return the fewest edges that lead from a node back to it, or none if there is no such way.

    ``edges`` has those that leave each node. Of equally short cycles, the earlier edges win.
    """
    paths = [[edge] for edge in edges.get(start, ())]
    visited: set[K] = set()
    for path in paths:  # grows, breadth first
        last = target(path[-1])
        if last == start:
            return path
        if last not in visited:
            visited.add(last)
            paths += [[*path, edge] for edge in edges.get(last, ())]
    return []
