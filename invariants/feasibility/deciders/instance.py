"""What a decider is asked: kinds of pod with counts, under some of the reasons; and its answers.

Rules of this file: groups that the reasons at hand do not tell apart are one *kind*. Fewer reasons
never make a problem harder: a group that need not be placed still may, where it helps another.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Container, Hashable, Iterable, Mapping

import numpy as np
from attrs import evolve, frozen

from wavetank.invariants.feasibility.deadline import TimeLeft, check_deadline
from wavetank.invariants.feasibility.deciders.constraints import (
    COUNTS,
    OWNS,
    UNLIMITED_PODS,
    Array,
    CapacityLimit,
    OrderDependentRule,
    PlacementRule,
    kinds_with_role,
)
from wavetank.invariants.feasibility.deciders.filters import FilterConstraints

PlacementPlan = list[tuple[int, Array, Array]]
"""Pods in the order in which they come: a kind, nodes, and how many go to each."""


@frozen
class Refutation:
    """No placement: pods of these kinds, at these ``weights``, weigh more than ``bound``.

    ``bound``: the most that can be placed of that weight; None where only the kinds are known.
    ``reason``: the one that suffices, if one does. ``summary``: the count in a sentence.
    """

    weights: Mapping[int, int]
    bound: int | None = None
    reason: str = ""
    summary: str = ""


class ProblemInstance:
    """The ``wanted`` groups under some ``reasons``. Raises ``OutOfTime`` when it is made.

    By kind: its ``groups``, ``counts`` of pods, how many are ``needed`` (all or none), the nodes
    that are ``allowed``, the ``rules_of`` it. ``reasons``: those that bear on it. ``best``: the
    plan that has placed most so far; ``start``: the one to go on from.
    """

    def __init__(
        self,
        filters: FilterConstraints,
        wanted: Collection[int],
        reasons: Container[str],
        left: TimeLeft,
    ) -> None:
        self.problem, self.nodes = filters.problem, len(filters.problem.nodes)
        self.groups: list[list[int]] = []
        self.allowed: list[Array] = []
        self.reasons: set[str] = set()
        self.best: PlacementPlan = []
        self.start: PlacementPlan | None = None
        must = set(wanted)
        present, rules = add_enabling_groups(filters, wanted, reasons)
        kinds: dict[Hashable, int] = {}
        masks: dict[bytes, Array] = {}
        kind_of: dict[int, int] = {}
        roles: dict[PlacementRule, dict[int, int]] = defaultdict(dict)
        for g in present:
            check_deadline(left)
            allowed = filters.nodes.all
            for bar in filters.bars[g]:
                if bar.reason in reasons:
                    allowed = allowed & bar.allowed
                    self.reasons.add(bar.reason)
            allowed = masks.setdefault(allowed.tobytes(), allowed)
            own = [rule for rule in filters.rules[g] if rule in rules]
            shares = any(
                g in who for r in own if isinstance(r, CapacityLimit) for who, _ in r.shared
            )
            same = (g in must, id(allowed), g if shares else None, *((r, r.roles[g]) for r in own))
            kind = kind_of[g] = kinds.setdefault(same, len(kinds))
            if kind == len(self.groups):
                self.groups.append([])
                self.allowed.append(allowed)
                for rule in own:
                    roles[rule][kind] = rule.roles[g]
            self.groups[kind].append(g)
        self.kinds = range(len(kinds))
        self.counts = [sum(self.problem.groups[g].count for g in own) for own in self.groups]
        self.needed = [self.counts[k] * (self.groups[k][0] in must) for k in self.kinds]
        self.rules = [_reindex_by_kind(rule, own, kind_of) for rule, own in roles.items()]
        self.limits = [rule for rule in self.rules if isinstance(rule, CapacityLimit)]
        self.rules_of: list[list[PlacementRule]] = [[] for _ in self.kinds]
        for rule in self.rules:
            self.reasons.add(rule.reason)
            for kind in rule.roles:
                self.rules_of[kind].append(rule)

    def fits(self, kind: int, states: Mapping[PlacementRule, list[Array]] | None = None) -> Array:
        """By node, how many pods of the kind its limits have room for, at first or in a state."""
        found = self.allowed[kind] * min(self.counts[kind], UNLIMITED_PODS)
        for rule in self.rules_of[kind]:
            if isinstance(rule, CapacityLimit) and rule.roles[kind]:
                room = rule.room if states is None else states[rule][0]
                found = np.minimum(found, (room // rule.roles[kind])[rule.at(slice(None))])
        return found.astype(np.int64, copy=False)

    def keep(self, plan: PlacementPlan) -> None:
        """Remembers a plan that leaves pods out, if none has placed more."""
        self.best = max(self.best, plan, key=count_placed_pods)


def count_placed_pods(plan: PlacementPlan) -> int:
    """How many pods it places."""
    return sum(int(counts.sum()) for _, _, counts in plan)


def equivalence_classes(features: Iterable[Array], size: int) -> Array:
    """For each of ``size`` things the number of its class: those that agree in every feature."""
    found = np.zeros(size, np.int64)
    for feature in features:
        numbers = np.unique(feature, return_inverse=True)[1]
        found = np.unique(found * size + numbers, return_inverse=True)[1]
    return found


def add_enabling_groups(
    filters: FilterConstraints, wanted: Iterable[int], reasons: Container[str]
) -> tuple[list[int], set[PlacementRule]]:
    """The wanted groups, those that might let them in by coming first, and the rules of all."""
    present = list(wanted)
    known, rules = set(present), set[PlacementRule]()
    for g in present:
        for rule in filters.rules[g]:
            is_own = isinstance(rule, CapacityLimit) or rule.roles[g] & OWNS
            if is_own and rule not in rules and rule.reason in reasons:
                rules.add(rule)
                if isinstance(rule, OrderDependentRule):
                    more = [other for other in kinds_with_role(rule, COUNTS) if other not in known]
                    known.update(more)
                    present += more
    return present, rules


def _reindex_by_kind(
    rule: PlacementRule, roles: Mapping[int, int], kind_of: Mapping[int, int]
) -> PlacementRule:
    if not isinstance(rule, CapacityLimit):
        return evolve(rule, roles=roles)
    shared = ((frozenset(kind_of[g] for g in who if g in kind_of), at) for who, at in rule.shared)
    return evolve(rule, roles=roles, shared=tuple(each for each in shared if each[0]))
