"""Integer programming decider: maximises the placed pods, on a subset of the nodes at a time.

It handles pods that the pattern decider cannot move: those with node-level affinity or topology
spread. It uses the same conditions on the final state as the z3 encoding, and never refutes.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from itertools import cycle

import numpy as np

from wavetank.invariants.feasibility.deadline import (
    OutOfTime,
    TimeLeft,
    check_deadline,
    share_of_deadline,
)
from wavetank.invariants.feasibility.deciders.constraints import (
    COUNTS,
    OWNS,
    AffinityRule,
    AntiAffinityRule,
    Array,
    CapacityLimit,
    SpreadRule,
    TopologyPartition,
    kinds_with_exact_role,
    kinds_with_role,
)
from wavetank.invariants.feasibility.deciders.encoding import PairVariables
from wavetank.invariants.feasibility.deciders.exact import order_placements
from wavetank.invariants.feasibility.deciders.greedy import dominant_shares
from wavetank.invariants.feasibility.deciders.instance import PlacementPlan, ProblemInstance
from wavetank.invariants.feasibility.deciders.linear_program import LinearProgram

NEIGHBOURHOOD_SIZES = (150, 150, 400, 150, 400, 1500)
"""Approximate number of (kind, node) pairs that are re-optimised in each iteration, cyclically."""

LinearTerms = list[tuple[int, int]]
"""Linear terms as (weight, column) pairs."""


def solve_integer_program(instance: ProblemInstance, left: TimeLeft) -> PlacementPlan | None:
    """Improve the best plan so far until all pods are placed."""
    if any(limit.room.dtype == object for limit in instance.limits):
        return None
    rows, rng = (
        _IntegerProgram(PairVariables(instance, np.arange(instance.nodes), left), left),
        np.random.default_rng(0),
    )
    kinds, nodes = np.array(list(rows.column)).T
    placed = np.zeros((len(instance.kinds), instance.nodes), np.int64)
    for kind, on, counts in instance.best:
        np.add.at(placed[kind], on, counts)
    now = placed[kinds, nodes]
    sizes = np.array(dominant_shares(instance)) + 1e-12
    value = (sizes / sizes.max() + 0.1) * np.sign(instance.needed)
    for size in cycle(NEIGHBOURHOOD_SIZES):
        unplaced = np.bincount(kinds, now, len(value)) < instance.needed
        if not unplaced.any():
            break
        check_deadline(left)
        value = value * (1 + 0.2 * unplaced) / value.max()
        is_open = (rng.random(instance.nodes) < size / len(kinds))[nodes]
        if rng.random() < 0.3 and np.count_nonzero(unplaced[kinds]) <= max(NEIGHBOURHOOD_SIZES):
            is_open |= unplaced[kinds]  # topology spread must rise on all nodes together
        with suppress(OutOfTime):
            found = rows.solved(now, is_open, value[kinds], share_of_deadline(left, 0.4))
            if found is not None and found @ value[kinds] >= now @ value[kinds]:
                now = found
    numbers = {pair: pods for pair, pods in zip(rows.column, now.tolist(), strict=True) if pods}
    return order_placements(instance, numbers, left)


class _IntegerProgram:
    """Integer "at most" rows, with a ``column`` for each pair, then auxiliary columns for rules."""

    def __init__(self, pairs: PairVariables, left: TimeLeft) -> None:
        self.pairs, self.most = pairs, list(pairs.most.values())
        self.column = {pair: number for number, pair in enumerate(pairs.most)}
        self._entries: list[tuple[int, int, int]] = []
        self._bounds: list[int] = []
        for own, count in zip(pairs.of_kind, pairs.instance.counts, strict=True):
            self._add([(1, self.column[pair]) for pair in own], count)
        for rule in pairs.instance.rules:
            check_deadline(left)
            if isinstance(rule, CapacityLimit):
                self._limit(rule)
            elif isinstance(rule, AntiAffinityRule):
                self._apart(rule)
            elif isinstance(rule, AffinityRule):
                self._near(rule)
            else:
                self._spread(rule)
        self.rows, self.weights, self.columns = np.array(self._entries, np.int64).T
        self.bounds = np.array(self._bounds, np.int64)

    def solved(self, now: Array, is_open: Array, worth: Array, left: TimeLeft) -> Array | None:
        """Re-optimise the open pairs and return all values, verified in integers, or None."""
        more = (0, len(self.most) - len(now))
        values, is_open = np.pad(now * ~is_open, more), np.pad(is_open, more, constant_values=True)
        kept = is_open[self.columns]
        names, rows = np.unique(self.rows[kept], return_inverse=True)
        scale = np.maximum(np.abs(self.bounds[names]) / 1e4, 1)
        upper = self._slack(values)[names] / scale
        program = LinearProgram(upper - np.inf, upper, mip_max_nodes=200, mip_rel_gap=1e-3)
        columns = (np.cumsum(is_open) - 1)[self.columns[kept]]
        costs, most = -np.pad(worth, more)[is_open], np.array(self.most)[is_open]
        program.add(costs, columns, rows, self.weights[kept] / scale[rows], most)
        found = program.solve_whole(left)
        if found is None:
            return None
        values[is_open] = found
        return values[: len(now)] if min(self._slack(values).min(), values.min()) >= 0 else None

    def _slack(self, values: Array) -> Array:
        found = self.bounds.copy()
        np.subtract.at(found, self.rows, self.weights * values[self.columns])
        return found

    def _add(self, terms: LinearTerms, bound: int) -> None:
        self._entries += [(len(self._bounds), weight, column) for weight, column in terms]
        self._bounds.append(bound)

    def _new(self, most: int) -> int:
        self.most.append(most)
        return len(self.most) - 1

    def _any(self, pods: LinearTerms) -> int:
        """Add a binary column that must be 1 if any of these pods is placed, and return it."""
        column = self._new(1)
        self._add([*pods, (-sum(self.most[each] for _, each in pods), column)], 0)
        return column

    def _pods(
        self, kinds: Iterable[int], over: TopologyPartition | None, sign: int = 1
    ) -> dict[int, LinearTerms]:
        found = self.pairs.in_domains(kinds, over).items()
        return {at: [(sign, self.column[pair]) for pair in pairs] for at, pairs in found}

    def _limit(self, rule: CapacityLimit) -> None:
        users = [(self._pods(sorted(who), rule.topology), paid) for who, paid in rule.shared]
        for at, (terms, room) in self.pairs.rows(rule):
            once = [(1, self._any(pods[at])) for pods, paid in users if at in pods and not paid[at]]
            self._add([(weight, self.column[pair]) for weight, pair in terms] + once, room)

    def _apart(self, rule: AntiAffinityRule) -> None:
        (over,) = rule.topologies
        roles = [
            self._pods(kinds_with_exact_role(rule, role), over)
            for role in (OWNS, COUNTS, OWNS | COUNTS)
        ]
        for at in range(over.size):
            self._add([(1, self._any(pods[at])) for pods in roles if at in pods], 1)

    def _near(self, rule: AffinityRule) -> None:
        may_begin = not any(each[:-1].any() for each in rule.running)
        for over, running in zip(rule.topologies, rule.running, strict=True):
            others = self._pods(kinds_with_exact_role(rule, COUNTS), over, -1)
            both = self._pods(
                kinds_with_exact_role(rule, OWNS | COUNTS) if may_begin else (), over, -1
            )
            first = {at: self._new(1) for at in both}
            self._add([(1, column) for column in first.values()], 1)
            for at, column in first.items():
                self._add([(1, column), *both[at]], 0)
                others.setdefault(at, []).append((-1, column))
            for at, owners in self._pods(kinds_with_role(rule, OWNS), over).items():
                self._add([(1, self._any(owners)), *others.get(at, ())], running[at])

    def _spread(self, rule: SpreadRule) -> None:
        (over,), (running,) = rule.topologies, rule.running
        at_first = 0 if rule.few else int(running[:-1].min())
        least = self._new(0 if rule.few else at_first + sum(self.pairs.instance.counts))
        every = self._pods(kinds_with_role(rule, COUNTS), over, -1)
        both = self._pods(kinds_with_exact_role(rule, OWNS | COUNTS), over)
        for at in range(over.size):
            self._add([(1, least), *every.get(at, ())], running[at])
        for at, owners in self._pods(kinds_with_role(rule, OWNS), over).items():
            excess = max(running[at] - at_first - rule.skew, 0)  # allowed if no owner is placed
            comes = [(excess, self._any(owners))] if excess else []
            self._add([*both.get(at, ()), (-1, least), *comes], rule.skew + excess - running[at])
