"""Sums over all nodes that cost only what has changed since they were last asked for.

Stands for the generations of ``internal/cache``, and for ``AddPod`` and ``RemovePod`` of PreFilter
states. Rules of this file: an answer is that of counting everything anew, whatever was asked
before; and one that was given is never changed.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping
from functools import lru_cache
from itertools import compress
from operator import is_not
from typing import Any, TypeAlias, TypeVar

from wavetank.model.scheduler.snapshot import NodeInfo

K = TypeVar("K")
Q = TypeVar("Q", bound=Hashable)
Nodes: TypeAlias = tuple[NodeInfo, ...]


def tally(
    of_node: Callable[[Q, NodeInfo], Iterable[tuple[K, int]]], question: Q, nodes: Nodes
) -> Mapping[K, int]:
    """By key, the sum of what ``of_node`` says of each node; in no order, and without zeros."""
    last = _last(of_node, question)
    before, sums = last[0]
    if before is nodes:
        return sums
    gone, new = changed(before, nodes)
    if len(gone) + len(new) >= len(nodes):
        gone, new, sums = (), nodes, {}
    changes = [(key, -number) for info in gone for key, number in of_node(question, info)]
    changes += [pair for info in new for pair in of_node(question, info)]
    if changes:
        sums = dict(sums)
        for key, number in changes:
            total = sums.pop(key, 0) + number
            if total:
                sums[key] = total
    last[0] = nodes, sums
    return sums


@lru_cache(maxsize=4096)
def _last(of_node: Hashable, question: Hashable) -> list[tuple[Nodes, dict[Any, int]]]:
    """The one place for the nodes that were last asked about, with the answer."""
    return [((), {})]


def changed(before: Nodes, now: Nodes) -> tuple[Nodes, Nodes]:
    """What to take from the one and to add to it, so that it is the other."""
    if len(before) == len(now):
        places = list(compress(range(len(now)), map(is_not, before, now)))
        return tuple([before[at] for at in places]), tuple([now[at] for at in places])
    was, is_now = set(map(id, before)), set(map(id, now))
    gone = tuple([info for info in before if id(info) not in is_now])
    return gone, tuple([info for info in now if id(info) not in was])
