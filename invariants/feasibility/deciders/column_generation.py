"""Column generation: chooses how many nodes of each class to fill with each pattern.

Source: Gilmore and Gomory, "A linear programming approach to the cutting-stock problem" (1961). A
linear program chooses among the known patterns, and its dual prices indicate which new patterns
would help. It minimises the nodes used, to leave spare capacity for the last pods. The integer part
of its solution is fixed, and the remainder is solved again.
"""

from __future__ import annotations

from contextlib import suppress

import numpy as np
from attrs import frozen

from wavetank.invariants.feasibility.deadline import OutOfTime, TimeLeft, check_deadline
from wavetank.invariants.feasibility.deciders.constraints import Array
from wavetank.invariants.feasibility.deciders.greedy import fill_nodes_in_order
from wavetank.invariants.feasibility.deciders.instance import Refutation
from wavetank.invariants.feasibility.deciders.knapsack import (
    best_pattern,
    fill_patterns,
    max_pods_that_fit,
    remove_random_pods,
)
from wavetank.invariants.feasibility.deciders.linear_program import LinearProgram

UNPLACED_PENALTY = 100.0
"""Cost of an unplaced pod, as a multiple of its size."""

MAX_PRICING_CELLS = 150_000
"""Limit on the number of patterns tried per round, times the number of kinds."""

MAX_ROUNDS = 200
EPSILON = 1e-6


@frozen(eq=False)
class BinPackingProblem:
    """A vector bin packing problem.

    - ``pods``: the number of pods of each kind.
    - ``weights``: the requests of one pod, by kind and resource.
    - ``room``: the free capacity, by node and resource.
    - ``most``: the maximum number of pods, by node and kind.
    - ``scarcity``: the weight of one unit of each resource when sizes are compared.
    """

    pods: Array
    weights: Array
    room: Array
    most: Array
    scarcity: Array

    @property
    def sizes(self) -> Array:
        """The size of one pod of each kind, as a fraction of an average node."""
        return np.asarray(self.weights @ self.scarcity + 1e-4)

    def part(self, nodes: Array, pods: Array) -> BinPackingProblem:
        """Return the subproblem of these pods on these nodes, omitting kinds without pods."""
        kinds = pods > 0
        most = np.minimum(self.most[nodes][:, kinds], pods[kinds])
        return BinPackingProblem(
            pods[kinds], self.weights[kinds], self.room[nodes], most, self.scarcity
        )

    def classes(self) -> Array:
        """Return the class index of each node."""
        numbers: dict[bytes, int] = {}
        keys = (a.tobytes() + b.tobytes() for a, b in zip(self.room, self.most, strict=True))
        return np.array([numbers.setdefault(key, len(numbers)) for key in keys])

    def out(self, placed: Array) -> Array:
        """Return the number of unplaced pods by kind. ``placed`` is indexed by node and kind."""
        return np.asarray(self.pods - placed.sum(axis=0))

    def lack(self, placed: Array) -> float:
        """Return the total size of the unplaced pods."""
        return float(self.out(placed) @ self.sizes)

    def topped_up(self, placed: Array) -> Array:
        """Return ``placed`` with the unplaced pods added wherever they fit, largest first."""
        found, out, free = placed.copy(), self.out(placed), self.room - placed @ self.weights
        for kind in np.argsort(-self.sizes, kind="stable"):
            if out[kind]:
                fits = max_pods_that_fit(
                    self.weights[kind], free, self.most[:, kind] - found[:, kind]
                )
                more = fill_nodes_in_order(out[kind], fits)
                found[:, kind] += more
                free -= more[:, None] * self.weights[kind]
        return found


def pack_by_patterns(
    packing: BinPackingProblem,
    start: Array,
    dice: np.random.Generator,
    left: TimeLeft,
    refutes: bool = False,
) -> Array | Refutation:
    """Return the best placement found by the deadline, by node and kind, never worse than
    ``start``.

    With ``refutes``, also search for prices at which the pods are worth more than all nodes can
    hold, which proves infeasibility.
    """
    best, placed = start, np.zeros_like(start)
    nodes = np.arange(len(start))
    patterns, homes = start, packing.classes()
    classes = homes
    with suppress(OutOfTime):
        while len(nodes) and packing.lack(best):
            out = packing.out(placed)
            kinds = np.flatnonzero(out)
            master = _MasterProblem(packing.part(nodes, out), classes[nodes], dice, left)
            master.add(patterns[:, kinds], homes)
            is_first = len(nodes) == len(start)
            refuted = master.improve(is_first, refutes and is_first)
            if refuted is not None:
                return Refutation(
                    {int(kinds[k]): w for k, w in refuted.weights.items()}, refuted.bound
                )
            done, rounded = master.rounded()
            placed[np.ix_(nodes, kinds)] = rounded
            check_deadline(left)
            best = min(packing.topped_up(placed), best, key=packing.lack)
            nodes = nodes[~done]
            placed[nodes] = 0
            if not done.any():
                break
            kept = master.promising()
            patterns = np.zeros((len(kept), len(out)), np.int64)
            patterns[:, kinds], homes = master.patterns[kept], master.names[master.homes[kept]]
    return best


class _MasterProblem:
    """The master problem: a row per pod kind and per node class, and a column per pattern."""

    def __init__(
        self, packing: BinPackingProblem, classes: Array, dice: np.random.Generator, left: TimeLeft
    ) -> None:
        self.packing, self.dice, self.left = packing, dice, left
        self.names, first, self.classes, self.nodes = np.unique(classes, True, True, True)
        self.room, self.most = packing.room[first], packing.most[first]
        self.costs = self.room @ packing.scarcity + 1e-4
        self.kinds = kinds = len(packing.pods)
        lower = np.append(packing.pods, np.full(len(first), -np.inf))
        upper = np.append(np.full(kinds, np.inf), self.nodes)
        self.program = LinearProgram(lower, upper, simplex_strategy=4, presolve="off")
        self.program.add(
            UNPLACED_PENALTY * packing.sizes, np.arange(kinds), np.arange(kinds), np.ones(kinds)
        )
        self.patterns: Array = np.zeros((0, kinds), np.int64)
        self.homes: Array = np.zeros(0, np.int64)
        self.known: set[tuple[int, bytes]] = set()
        self.used: Array = np.zeros(0)
        self.prices, self.rents = packing.sizes, self.costs

    def add(self, patterns: Array, names: Array) -> int:
        """Add patterns for the node classes ``names``, and return how many were new."""
        is_known = np.isin(names, self.names)
        homes = np.searchsorted(self.names, names[is_known])
        patterns = np.minimum(patterns[is_known], self.most[homes])
        new: list[int] = []
        for row, key in enumerate(
            zip(homes.tolist(), map(np.ndarray.tobytes, patterns), strict=True)
        ):
            if key not in self.known and len(new) < 3 * (self.kinds + len(self.names)) + 20:
                self.known.add(key)
                new.append(row)
        patterns, homes = patterns[new], homes[new]
        columns, kinds = np.nonzero(patterns)
        self.program.add(
            self.costs[homes],
            np.append(columns, np.arange(len(new))),
            np.append(kinds, self.kinds + homes),
            np.append(patterns[columns, kinds], np.ones(len(new))),
        )
        self.patterns = np.vstack([self.patterns, patterns])
        self.homes = np.append(self.homes, homes)
        return len(new)

    def improve(self, is_first: bool, refutes: bool) -> Refutation | None:
        """Add patterns until all pods are covered with spare capacity, or progress stops."""
        costs: list[float] = []
        for _ in range(MAX_ROUNDS):
            lack = self._solve()
            spare = float(self.costs @ self.nodes - self.costs[self.homes] @ self.used)
            costs.append(UNPLACED_PENALTY * lack - spare)
            patience = (4 if is_first else 2) if lack > EPSILON else 1
            gain = costs[-1 - patience] - costs[-1] if len(costs) > patience else np.inf
            if lack <= EPSILON and spare > 0.05 * min(
                self.kinds + len(self.names), self.nodes.sum()
            ):
                return None
            if gain > 0.05 * abs(costs[-1]) + EPSILON:
                self._add_good()
                continue
            found = self._add_best() if refutes and lack > EPSILON else 0
            if isinstance(found, Refutation):
                return found
            if not found:
                return None
        self._solve()
        return None

    def _solve(self) -> float:
        """Solve the program and return the total size of the pods left unplaced."""
        values, prices = self.program.solve(self.left)
        self.used = values[self.kinds :]
        self.prices = np.where(prices[: self.kinds] > 1e-9, prices[: self.kinds], 0)
        self.rents = self.costs - prices[self.kinds :]
        return float(values[: self.kinds] @ self.packing.sizes)

    def _gains(self, patterns: Array, homes: Array) -> Array:
        return np.asarray(patterns @ self.prices - self.rents[homes])

    def _add_good(self) -> None:
        """Add heuristic variations of the patterns in use.

        Those have zero reduced cost, so any improvement on them helps.
        """
        used, every = np.flatnonzero(self.used > EPSILON), np.arange(len(self.names))
        tries = max(min(MAX_PRICING_CELLS // self.kinds, 12 * len(used) + 200), len(used))
        used = np.resize(used, tries if len(used) else 0)
        homes = np.append(self.homes[used], every)
        begun = np.vstack([remove_random_pods(self.patterns[used], self.dice), self.most * 0])
        prices = self.prices + 1e-7 * self.packing.sizes
        room, most, weights = self.room[homes], self.most[homes], self.packing.weights
        found = fill_patterns(begun, room, most, weights, prices, self.dice, self.left)
        gains = self._gains(found, homes) / self.costs[homes]
        order = np.argsort(-gains, kind="stable")[: np.count_nonzero(gains > EPSILON)]
        first = np.sort(np.unique(np.append(used, -1 - every)[order], return_index=True)[1])
        order = np.append(order[first], order[:40])
        self.add(found[order], self.names[homes[order]])

    def _add_best(self) -> Refutation | int:
        """Add each node class's optimal pattern, or prove in integers that no pattern suffices."""
        prices = (self.prices / self.prices.max() * 2**24).astype(np.int64)
        best = self.most * 0
        order = np.argsort(self.patterns @ prices, kind="stable")
        best[self.homes[order]] = self.patterns[order]
        for home, (room, most) in enumerate(zip(self.room, self.most, strict=True)):
            found = best_pattern(room, most, self.packing.weights, prices, best[home], self.left)
            if found is None:
                return 0
            best[home] = found
        bound = int((best @ prices).astype(object) @ self.nodes)
        if int(self.packing.pods @ prices) > bound:
            return Refutation({k: price for k, price in enumerate(prices.tolist()) if price}, bound)
        helps = self._gains(best, np.arange(len(best))) > EPSILON
        return self.add(best[helps], self.names[helps])

    def rounded(self) -> tuple[Array, Array]:
        """Round the solution. Return the mask of fixed nodes, and the pods by node and kind.

        The integer parts are fixed, followed by the largest fractions, up to a fifth of the nodes
        in use.
        """
        whole = np.floor(self.used + EPSILON).astype(np.int64)
        rest = self.used - whole
        order = np.argsort(-rest, kind="stable")[: np.count_nonzero(rest > EPSILON)]
        empty: list[list[int]] = [[] for _ in self.names]
        for node, home in enumerate(self.classes.tolist()):
            empty[home].append(node)
        placed, out = self.packing.most * 0, self.packing.pods.copy()
        done = np.zeros(len(placed), bool)
        sure = int(whole.sum())
        wanted = max(sure, int(self.used.sum() / 5), 1)
        for at, row in enumerate(np.append(np.repeat(np.arange(len(whole)), whole), order)):
            check_deadline(self.left)
            pattern, nodes = self.patterns[row], empty[self.homes[row]]
            if nodes and (at < sure or (pattern <= out).all()):
                node = nodes.pop()
                placed[node] = np.minimum(pattern, out)
                out -= placed[node]
                done[node], wanted = wanted > 0, wanted - 1
        return done, placed

    def promising(self) -> Array:
        """Return the pattern indexes: those in use first, then the rest by reduced cost."""
        gains = self._gains(self.patterns, self.homes) + (self.used > EPSILON)
        return np.argsort(-gains, kind="stable")
