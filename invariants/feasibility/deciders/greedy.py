"""Placements made kind by kind, with no step taken back: a witness, or nothing.

*Levelling* gives each node its share of each kind, so that all resources run out together; it suits
many small pods. *Packing* fills the fullest nodes first; it suits large ones.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence

import numpy as np

from wavetank.invariants.feasibility.deadline import TimeLeft, check_deadline
from wavetank.invariants.feasibility.deciders.constraints import (
    OWNS,
    AffinityRule,
    AntiAffinityRule,
    Array,
    CapacityLimit,
    OrderDependentRule,
    PlacementRule,
    SpreadRule,
)
from wavetank.invariants.feasibility.deciders.instance import (
    PlacementPlan,
    ProblemInstance,
    count_placed_pods,
)

MAX_ATTEMPTS = 60


def place_greedily(instance: ProblemInstance, left: TimeLeft) -> PlacementPlan | None:
    """The first of a few ways that places all. The best of the others is kept to go on from."""
    sizes, least = dominant_shares(instance), np.inf
    for order in _candidate_orders(instance, sizes):
        for levels in (True, False):
            filling = _GreedyPlacer(instance, np.full(len(order), levels), left)
            filling.fill(order)
            out = [kind for kind in order if filling.waiting[kind] and instance.needed[kind]]
            if not out:
                return filling.plan
            instance.keep(filling.plan)
            size = sum(sizes[kind] * filling.waiting[kind] for kind in out)
            if size < least and all(
                is_per_node_limit(r) for k in out for r in instance.rules_of[k]
            ):
                instance.start, least = filling.plan, size
    return None


def place_by_squeaky_wheel(instance: ProblemInstance, left: TimeLeft) -> PlacementPlan | None:
    """Again and again, with the kinds that were left out moved ahead, each filled in a way by lot.

    Source: Joslin and Clements, "Squeaky wheel optimization" (1999).
    """
    dice, kinds = np.random.default_rng(0), len(instance.kinds)
    ranks = np.argsort(next(_candidate_orders(instance, dominant_shares(instance)))) / kinds
    for _ in range(MAX_ATTEMPTS):
        filling = _GreedyPlacer(instance, dice.random(kinds) < dice.random(), left, dice)
        filling.fill(np.argsort(ranks, kind="stable").tolist())
        out = np.minimum(filling.waiting, instance.needed) > 0
        if not out.any():
            return filling.plan
        instance.keep(filling.plan)
        if all(
            is_per_node_limit(rule) for k in np.flatnonzero(out) for rule in instance.rules_of[k]
        ):
            instance.start = max(instance.start or [], filling.plan, key=count_placed_pods)
        ranks = 0.8 * ranks - dice.random(kinds) * (out + 0.2)
    return None


def is_per_node_limit(rule: PlacementRule) -> bool:
    """Whether it is a sum on each node, and no more."""
    return isinstance(rule, CapacityLimit) and rule.topology is None and not rule.shared


def dominant_shares(instance: ProblemInstance) -> list[float]:
    """By kind, the largest share of the cluster that a pod takes; what is scarce counts more."""
    sizes = [0.0 for _ in instance.kinds]
    for limit in instance.limits:
        if limit.resource:
            free = max(int(limit.room.sum()), 1)
            full = sum(weight * instance.needed[k] for k, weight in limit.roles.items()) / free
            for kind, weight in limit.roles.items():
                sizes[kind] = max(sizes[kind], weight / free * full)
    return sizes


def _candidate_orders(instance: ProblemInstance, sizes: Sequence[float]) -> Iterator[list[int]]:
    """Those with little choice first, or the largest; who follows others tries again after them."""
    rules = instance.rules_of
    large = sorted(instance.kinds, key=lambda k: (not instance.needed[k], -sizes[k]))
    choosy = sorted(
        large,
        key=lambda k: (
            not instance.needed[k],
            not any(isinstance(rule, AffinityRule) for rule in rules[k]),
            any(isinstance(rule, AffinityRule) and rule.roles[k] == OWNS for rule in rules[k]),
            round(float(np.log2(instance.allowed[k].sum() + 1))),
        ),
    )
    ruled = sorted(
        choosy, key=lambda k: (not instance.needed[k], all(map(is_per_node_limit, rules[k])))
    )
    together = _order_by_affinity(instance, large)
    led = dict.fromkeys((*together, *ruled)) if together else choosy
    yield from map(list, dict.fromkeys(map(tuple, (led, choosy, ruled, large))))


def _order_by_affinity(instance: ProblemInstance, kinds: Sequence[int]) -> list[int]:
    """Each kind that must be near others right after them, while there is room beside them."""
    near = {
        k: [r for r in instance.rules_of[k] if isinstance(r, AffinityRule) and r.roles[k] == OWNS]
        for k in kinds
    }
    order: dict[int, None] = {}
    by_node = {k for k in kinds if any(t.is_fine for r in near[k] for t in r.topologies)}
    for kind in sorted(kinds, key=lambda k: k not in by_node):
        if instance.needed[kind] and near[kind]:
            line = [kind]
            for each in line:
                leaders = (k for r in near[each] for k, role in r.roles.items() if role != OWNS)
                line += [k for k in leaders if k not in order and k not in line]
            order.update(dict.fromkeys(reversed(line)))
    return list(order)


class _GreedyPlacer:
    """Nodes that fill up, with the ``plan`` so far and the pods of each kind still ``waiting``."""

    def __init__(
        self,
        instance: ProblemInstance,
        levels: Array,
        left: TimeLeft,
        dice: np.random.Generator | None = None,
    ) -> None:
        self.dice = dice
        self.instance, self.levels, self.left = instance, levels, left
        self.states = {rule: rule.start() for rule in instance.rules}
        self.waiting = list(instance.counts)
        self.plan: PlacementPlan = []

    def fill(self, order: Sequence[int]) -> None:
        before = -1
        while before < len(self.plan):
            before = len(self.plan)
            for kind in order:
                if self.waiting[kind]:
                    check_deadline(self.left)
                    self._place(kind)

    def _place(self, kind: int) -> None:
        rules, states = self.instance.rules_of[kind], self.states
        fits = self.instance.fits(kind, states)
        roomy = np.full(len(fits), 1e18)
        stepwise: list[PlacementRule] = []
        levels, keeps_off = self.levels[kind], False
        for rule in rules:
            role = rule.roles[kind]
            if isinstance(rule, AntiAffinityRule):
                fits = fits * rule.admits(states[rule], kind, slice(None))
                keeps_off = True  # each domain that it enters is lost for the others
            elif isinstance(rule, OrderDependentRule):
                stepwise += [rule] if role & OWNS else []
            elif rule.resource:
                roomy = np.minimum(roomy, (states[rule][0] / role).astype(float, copy=False))
            elif rule.topology is not None or any(kind in who for who, _ in rule.shared):
                stepwise.append(rule)
        nodes = np.flatnonzero(fits)
        if stepwise or keeps_off or not levels:
            liked = roomy * (1 if self.dice is None else 1 + self.dice.random(len(fits)))
            nodes = nodes[np.argsort(-liked[nodes] if levels else liked[nodes], kind="stable")]
            for rule in rules:
                if isinstance(rule, AntiAffinityRule):
                    nodes = _sort_by_domain(nodes, rule, np.add(*states[rule]))
        if stepwise:
            nodes = np.array(self._one_by_one(kind, nodes, fits, stepwise), np.int64)
            counts = np.ones_like(nodes)
        elif levels and not keeps_off:
            counts = _level_counts(self.waiting[kind], fits[nodes], roomy[nodes])
        else:
            counts = pack_counts(self.waiting[kind], fits[nodes])
        nodes, counts = nodes[counts > 0], counts[counts > 0]
        if len(nodes):
            self.plan.append((kind, nodes, counts))
            self.waiting[kind] -= int(counts.sum())
            for rule in rules:
                if rule not in stepwise:
                    rule.put(states[rule], kind, nodes, counts)

    def _one_by_one(
        self, kind: int, nodes: Array, fits: Array, rules: list[PlacementRule]
    ) -> list[int]:
        """A pod to each cell in turn: nodes to which the rules about zones all say the same."""
        coarse = [r for r in rules if r.topologies and not any(t.is_fine for t in r.topologies)]
        fine = [rule for rule in rules if rule not in coarse]
        keys = np.zeros_like(nodes)
        for topology in (each for rule in coarse for each in rule.topologies):
            keys = keys * (topology.size + 1) + topology.of[nodes]
        firsts = np.sort(np.unique(keys, return_index=True)[1])
        cells = [deque(nodes[keys == key].tolist()) for key in keys[firsts]]
        found: list[int] = []
        before = -1
        while before < len(found):
            check_deadline(self.left)
            before = len(found)
            for cell in cells:
                if cell and all(rule.admits(self.states[rule], kind, cell[0]) for rule in coarse):
                    node = self._next_of(cell, kind, fits, fine)
                    if node is not None:
                        found.append(node)
                        for rule in rules:
                            rule.put(self.states[rule], kind, node, 1)
                        if len(found) == self.waiting[kind]:
                            return found
        return found

    def _next_of(
        self, cell: deque[int], kind: int, fits: Array, rules: list[PlacementRule]
    ) -> int | None:
        for _ in range(len(cell)):
            node = cell.popleft()
            against = [rule for rule in rules if not rule.admits(self.states[rule], kind, node)]
            if not against:
                fits[node] -= 1
                if fits[node]:
                    (cell.append if self.levels[kind] else cell.appendleft)(node)
                return node
            if all(isinstance(rule, SpreadRule) for rule in against):
                cell.append(node)
        return None


def _sort_by_domain(nodes: Array, rule: AntiAffinityRule, pods: Array) -> Array:
    """One domain after the other; first those that cost nothing, since friends are there."""
    of = rule.topologies[0].of[nodes]
    _, first, inverse = np.unique(of, return_index=True, return_inverse=True)
    costs = (pods[of] == 0) & (of < rule.topologies[0].size)
    return np.asarray(nodes[np.lexsort((first[inverse], costs))])


def pack_counts(pods: int, fits: Array) -> Array:
    """How many of the pods each node gets when they are filled one after the other."""
    return np.asarray(np.clip(pods - (np.cumsum(fits) - fits), 0, fits))


def _level_counts(pods: int, fits: Array, roomy: Array) -> Array:
    """The same when each gets its share, and those with most room the rest."""
    places = int(fits.sum())
    if places <= pods:
        return fits
    counts: Array = fits * pods // places
    if rest := pods - int(counts.sum()):
        counts[np.argpartition(counts - roomy, rest - 1)[:rest]] += 1
    return counts
