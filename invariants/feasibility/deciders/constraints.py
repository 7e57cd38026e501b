"""The five constraint forms: node restriction, capacity, anti-affinity, affinity and spread.

Every scheduler filter is translated into these, with pods and nodes as indexes. A rule has a
``reason`` for the user, the ``roles`` of the pod kinds that it applies to, and counters that are
updated as pods are placed.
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
"""Role bits: the pod declares the rule (``OWNS``), or matches its selector (``COUNTS``)."""

UNLIMITED_PODS = 2**40
"""A pod count that stands for unlimited, small enough to sum over all nodes in 64 bits."""


@frozen(eq=False)
class TopologyPartition:
    """A partition of the nodes into ``size`` domains.

    ``of`` holds each node's domain index, from 0. A node in no domain has the index ``size``.
    """

    of: Array
    size: int

    @cached_property
    def is_fine(self) -> bool:
        """Whether every domain has at most one node."""
        return bool((self.of < self.size).sum() <= self.size)

    def sums(self, by_node: Array) -> Array:
        """Sum per-node values by domain. The last element is for the nodes in no domain."""
        found = np.zeros(self.size + 1, np.int64)
        np.add.at(found, self.of, by_node)
        return found


@frozen(eq=False)
class NodeRestriction:
    """A restriction of the pods of ``group`` to the ``allowed`` nodes."""

    reason: str
    group: int
    allowed: Array


@frozen(eq=False)
class CapacityLimit:
    """A capacity limit: each pod uses ``roles[kind]`` units of the ``room`` of its domain.

    - ``topology``: the domains, or None if the capacity is per node.
    - ``resource``: the resource name, if the limit is a resource.
    - ``shared``: sets of kinds that use one unit together, each with the domains in which that unit
      is already in use.
    """

    reason: str
    roles: Mapping[int, int]
    room: Array
    topology: TopologyPartition | None = None
    resource: str = ""
    shared: tuple[tuple[frozenset[int], Array], ...] = ()

    @property
    def topologies(self) -> tuple[TopologyPartition, ...]:
        """The topologies that the limit counts over; empty for a per-node limit."""
        return () if self.topology is None else (self.topology,)

    def at(self, nodes: Any) -> Any:
        """Return the indexes in ``room`` for these nodes."""
        return nodes if self.topology is None else self.topology.of[nodes]

    def start(self) -> list[Array]:
        """Return the initial state: the free capacity, then the users of each shared unit."""
        return [self.room.copy(), *(paid.astype(np.int64) for _, paid in self.shared)]

    def admits(self, state: list[Array], kind: int, node: int) -> bool:
        """Return whether one more pod of the kind fits on the node."""
        at = self.at(node)
        first = (kind in who and not state[i][at] for i, (who, _) in enumerate(self.shared, 1))
        return bool(self.roles[kind] + sum(first) <= state[0][at])

    def put(self, state: list[Array], kind: int, nodes: Any, counts: Any) -> None:
        """Update ``state`` for placing ``counts`` pods of the kind on ``nodes``."""
        at = self.at(nodes)
        np.subtract.at(state[0], at, np.asarray(counts, self.room.dtype) * self.roles[kind])
        for i, (who, _) in enumerate(self.shared, 1):
            if kind in who:
                state[0] += state[i] > 0
                np.add.at(state[i], at, counts)
                state[0] -= state[i] > 0


@frozen(eq=False)
class AntiAffinityRule:
    """Anti-affinity: no owner of the rule shares a domain with another pod that matches it."""

    reason: str
    roles: Mapping[int, int]
    topologies: tuple[TopologyPartition]

    def start(self) -> list[Array]:
        """Return the initial state: the number of owners and of matching pods, by domain."""
        return [np.zeros(self.topologies[0].size + 1, np.int64) for _ in (OWNS, COUNTS)]

    def admits(self, state: list[Array], kind: int, nodes: Any) -> Any:
        """Return whether a pod of the kind may be placed, for one node or an array of nodes."""
        at, role = self.topologies[0].of[nodes], self.roles[kind]
        against = state[1][at] * (role & OWNS) + state[0][at] * (role & COUNTS)
        return (against == 0) | (at == self.topologies[0].size)

    def put(self, state: list[Array], kind: int, nodes: Any, counts: Any) -> None:
        """Update ``state`` for placing ``counts`` pods of the kind on ``nodes``."""
        for number, role in zip(state, (OWNS, COUNTS), strict=True):
            if self.roles[kind] & role:
                np.add.at(number, self.topologies[0].of[nodes], counts)


@frozen(eq=False)
class OrderDependentRule:
    """A rule that depends on placement order. ``running`` counts the matching pods by domain."""

    reason: str
    roles: Mapping[int, int]
    topologies: tuple[TopologyPartition, ...]
    running: tuple[Array, ...]

    def start(self) -> list[Array]:
        """Return the initial state: for each topology, the number of matching pods by domain."""
        return [each.copy() for each in self.running]

    def put(self, state: list[Array], kind: int, nodes: Any, counts: Any) -> None:
        """Update ``state`` for placing ``counts`` pods of the kind on ``nodes``."""
        if self.roles[kind] & COUNTS:
            for number, topology in zip(state, self.topologies, strict=True):
                np.add.at(number, topology.of[nodes], counts)


@frozen(eq=False)
class AffinityRule(OrderDependentRule):
    """Affinity: an owner needs a matching pod in each of its domains, or is the first match
    itself.
    """

    def admits(self, state: list[Array], kind: int, node: int) -> bool:
        """Return whether one more pod of the kind may be placed on the node now."""
        role, pairs = self.roles[kind], zip(state, self.topologies, strict=True)
        if not role & OWNS or all(number[topology.of[node]] for number, topology in pairs):
            return True
        return bool(role & COUNTS) and not any(number[:-1].any() for number in state)


@frozen(eq=False)
class SpreadRule(OrderDependentRule):
    """Topology spread: placing an owner leaves its domain at most ``skew`` above the emptiest.

    ``few`` is true if there are fewer than minDomains domains, in which case the minimum counts as
    zero.
    """

    skew: int
    few: bool

    def admits(self, state: list[Array], kind: int, node: int) -> bool:
        """Return whether one more pod of the kind may be placed on the node now."""
        role, at = self.roles[kind], self.topologies[0].of[node]
        if not role & OWNS or at == self.topologies[0].size:
            return True
        over = state[0][at] + (role >= COUNTS) - self.skew
        return bool(over <= 0 or (not self.few and over <= state[0][:-1].min()))


PlacementRule = CapacityLimit | AntiAffinityRule | AffinityRule | SpreadRule


def kinds_with_role(rule: PlacementRule, role: int) -> list[int]:
    """Return the kinds whose role includes all bits of ``role``."""
    return [kind for kind, bits in rule.roles.items() if bits & role == role]


def kinds_with_exact_role(rule: PlacementRule, role: int) -> list[int]:
    """Return the kinds whose role is exactly ``role``."""
    return [kind for kind, bits in rule.roles.items() if bits == role]
