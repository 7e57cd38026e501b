"""The five forms that every filter takes: a bar, a limit, apart, near, spread.

Rules of this file: pods and nodes are numbers. A rule knows its ``reason`` in the user's words, the
``roles`` of the pods that it is about, and what it counts while they come.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property
from typing import Any

import numpy as np
from attrs import frozen
from numpy.typing import NDArray

Array = NDArray[Any]

OWNS, COUNTS = 1, 2
"""Roles, as bits: the pod has the rule; the rule's selector selects it."""

UNLIMITED_PODS = 2**40
"""More pods than anybody places, and few enough to be summed over all nodes in 64 bits."""


@frozen(eq=False)
class Topology:
    """The domain ``of`` each node, from 0; ``size``, their number, for a node that is in none."""

    of: Array
    size: int

    @cached_property
    def is_fine(self) -> bool:
        """Whether no two nodes share a domain."""
        return bool((self.of < self.size).sum() <= self.size)

    def sums(self, by_node: Array) -> Array:
        """By domain, and last for the nodes that are in none."""
        found = np.zeros(self.size + 1, np.int64)
        np.add.at(found, self.of, by_node)
        return found


@frozen(eq=False)
class NodeRestriction:
    """Pods of the ``group`` go to ``allowed`` nodes only."""

    reason: str
    group: int
    allowed: Array


@frozen(eq=False)
class CapacityLimit:
    """Each pod takes as much as its role says of the ``room`` of its domain.

    ``topology``: None where the room is by node. ``resource``: its name, if it is one. ``shared``:
    pods that take 1 together, and the domains in which that is paid for already.
    """

    reason: str
    roles: Mapping[int, int]
    room: Array
    topology: Topology | None = None
    resource: str = ""
    shared: tuple[tuple[frozenset[int], Array], ...] = ()

    @property
    def topologies(self) -> tuple[Topology, ...]:
        """Over which it counts, besides the nodes."""
        return () if self.topology is None else (self.topology,)

    def at(self, nodes: Any) -> Any:
        """Where in ``room`` these nodes are."""
        return nodes if self.topology is None else self.topology.of[nodes]

    def start(self) -> list[Array]:
        """The room that is left; then, for what is shared, its users."""
        return [self.room.copy(), *(paid.astype(np.int64) for _, paid in self.shared)]

    def admits(self, state: list[Array], kind: int, node: int) -> bool:
        """Whether one more pod has room."""
        at = self.at(node)
        first = (kind in who and not state[i][at] for i, (who, _) in enumerate(self.shared, 1))
        return bool(self.roles[kind] + sum(first) <= state[0][at])

    def put(self, state: list[Array], kind: int, nodes: Any, counts: Any) -> None:
        """So many pods come to each of the nodes."""
        at = self.at(nodes)
        np.subtract.at(state[0], at, np.asarray(counts, self.room.dtype) * self.roles[kind])
        for i, (who, _) in enumerate(self.shared, 1):
            if kind in who:
                state[0] += state[i] > 0
                np.add.at(state[i], at, counts)
                state[0] -= state[i] > 0


@frozen(eq=False)
class AntiAffinityRule:
    """No pod that owns it shares a domain with another pod that counts."""

    reason: str
    roles: Mapping[int, int]
    topologies: tuple[Topology]

    def start(self) -> list[Array]:
        """By domain the owners, and those that count."""
        return [np.zeros(self.topologies[0].size + 1, np.int64) for _ in (OWNS, COUNTS)]

    def admits(self, state: list[Array], kind: int, nodes: Any) -> Any:
        """Whether a pod may come, for one node or for many."""
        at, role = self.topologies[0].of[nodes], self.roles[kind]
        against = state[1][at] * (role & OWNS) + state[0][at] * (role & COUNTS)
        return (against == 0) | (at == self.topologies[0].size)

    def put(self, state: list[Array], kind: int, nodes: Any, counts: Any) -> None:
        """So many pods come to each of the nodes."""
        for number, role in zip(state, (OWNS, COUNTS), strict=True):
            if self.roles[kind] & role:
                np.add.at(number, self.topologies[0].of[nodes], counts)


@frozen(eq=False)
class OrderDependentRule:
    """A rule for which it matters who comes first. ``running``: pods that count, by domain."""

    reason: str
    roles: Mapping[int, int]
    topologies: tuple[Topology, ...]
    running: tuple[Array, ...]

    def start(self) -> list[Array]:
        """For each topology the pods that count, by domain."""
        return [each.copy() for each in self.running]

    def put(self, state: list[Array], kind: int, nodes: Any, counts: Any) -> None:
        """So many pods come to each of the nodes."""
        if self.roles[kind] & COUNTS:
            for number, topology in zip(state, self.topologies, strict=True):
                np.add.at(number, topology.of[nodes], counts)


@frozen(eq=False)
class AffinityRule(OrderDependentRule):
    """An owner finds a pod that counts in each of its domains, or is the first such anywhere."""

    def admits(self, state: list[Array], kind: int, node: int) -> bool:
        """Whether one more pod may come now."""
        role, pairs = self.roles[kind], zip(state, self.topologies, strict=True)
        if not role & OWNS or all(number[topology.of[node]] for number, topology in pairs):
            return True
        return bool(role & COUNTS) and not any(number[:-1].any() for number in state)


@frozen(eq=False)
class SpreadRule(OrderDependentRule):
    """With an owner, its domain has at most ``skew`` more than the emptiest.

    ``few``: there are too few domains, and so the emptiest is taken to have none.
    """

    skew: int
    few: bool

    def admits(self, state: list[Array], kind: int, node: int) -> bool:
        """Whether one more pod may come now."""
        role, at = self.roles[kind], self.topologies[0].of[node]
        if not role & OWNS or at == self.topologies[0].size:
            return True
        over = state[0][at] + (role >= COUNTS) - self.skew
        return bool(over <= 0 or (not self.few and over <= state[0][:-1].min()))


PlacementRule = CapacityLimit | AntiAffinityRule | AffinityRule | SpreadRule


def kinds_with_role(rule: PlacementRule, role: int) -> list[int]:
    """The pods that have all bits of the role."""
    return [kind for kind, bits in rule.roles.items() if bits & role == role]


def kinds_with_exact_role(rule: PlacementRule, role: int) -> list[int]:
    """The pods that have this role and no other."""
    return [kind for kind, bits in rule.roles.items() if bits == role]
