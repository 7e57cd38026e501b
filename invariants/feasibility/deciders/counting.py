"""Counting decider: proves infeasibility at any problem size, with a one-sentence argument.

It compares the pods of one kind with their available slots, total requests with total free
capacity, and pods of at least some size with slots of that size. Finding no refutation does not
prove feasibility.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from itertools import chain, product

import numpy as np

from wavetank.invariants.feasibility.deadline import TimeLeft, check_deadline
from wavetank.invariants.feasibility.deciders.constraints import (
    COUNTS,
    OWNS,
    UNLIMITED_PODS,
    AffinityRule,
    AntiAffinityRule,
    Array,
    CapacityLimit,
    SpreadRule,
    TopologyPartition,
    kinds_with_role,
)
from wavetank.invariants.feasibility.deciders.instance import ProblemInstance, Refutation
from wavetank.invariants.feasibility.messages import format_names
from wavetank.invariants.plurals import format_count
from wavetank.model.api.quantity import format_resource_quantity

MAX_NODE_POOLS = 32
"""Maximum number of node pools (sets of nodes that pods are confined to) counted separately. The
pools with the most pods are chosen.
"""


def refute_by_counting(instance: ProblemInstance, left: TimeLeft) -> Refutation | None:
    """Return the first refutation that counting finds, or None."""
    counts = chain(
        _refute_single_kinds(instance, left),
        _refute_by_totals(instance, left),
        _refute_affinity_cycles(instance),
        _refute_by_anti_affinity(instance, left),
    )
    return next(counts, None)


def _refute_single_kinds(instance: ProblemInstance, left: TimeLeft) -> Iterator[Refutation]:
    for kind, needed in enumerate(instance.needed):
        check_deadline(left)
        places = min(_slot_bounds(instance, kind))
        if places < min(needed, UNLIMITED_PODS):
            names = dict.fromkeys(instance.problem.groups[g].name for g in instance.groups[kind])
            summary = (
                f"{format_count(needed, 'pod')} of {format_names(list(names))}, but capacity for "
                f"{places:,}"
            )
            yield Refutation({kind: 1}, places, summary=summary)


def _slot_bounds(instance: ProblemInstance, kind: int) -> Iterator[int]:
    """Yield upper bounds on the pods of this kind: one from node capacity, and one per
    constraint.
    """
    fits = instance.fits(kind)
    yield int(fits.sum())
    for rule in instance.rules_of[kind]:
        role = rule.roles[kind]
        if isinstance(rule, CapacityLimit) and rule.topology is not None and role:
            yield int(np.minimum(rule.topology.sums(fits), rule.room // role).sum())
        elif (
            isinstance(rule, SpreadRule)
            and role == OWNS | COUNTS
            and len(rule.roles) <= MAX_NODE_POOLS
        ):
            (topology,), (running,) = rule.topologies, rule.running
            most = running + sum(
                topology.sums(instance.fits(k)) for k in kinds_with_role(rule, COUNTS)
            )
            level = rule.skew + (0 if rule.few else most[:-1].min())
            own = topology.sums(fits)
            yield int(np.clip(level - running, 0, own)[:-1].sum() + own[-1])
        elif isinstance(rule, AffinityRule) and role & OWNS and COUNTS not in rule.roles.values():
            for topology, running in zip(rule.topologies, rule.running, strict=True):
                own = topology.sums(fits)
                yield int(own[running > 0].sum() if running[:-1].any() else own.max())


def _refute_by_totals(instance: ProblemInstance, left: TimeLeft) -> Iterator[Refutation]:
    """Check each limit over all nodes, and over each pool of nodes that some pods are confined
    to.
    """
    masks = {id(mask): mask for mask in instance.allowed}
    pods: Counter[int] = Counter()
    for mask, needed in zip(instance.allowed, instance.needed, strict=True):
        pods[id(mask)] += needed
    limits = [limit for limit in instance.limits if limit.resource or len(limit.roles) > 1]
    pools = [masks[key] for key, _ in pods.most_common(MAX_NODE_POOLS) if not masks[key].all()]
    for pool in (np.ones(instance.nodes, bool), *pools):
        inside = {key for key, mask in masks.items() if not (mask > pool).any()}
        for limit in limits:
            check_deadline(left)
            weights = {
                kind: weight
                for kind, weight in limit.roles.items()
                if weight and instance.needed[kind] and id(instance.allowed[kind]) in inside
            }
            if weights:
                yield from _refute_limit(instance, limit, weights, pool)


def _refute_limit(
    instance: ProblemInstance, limit: CapacityLimit, weights: Mapping[int, int], pool: Array
) -> Iterator[Refutation]:
    capacity = limit.room[pool if limit.topology is None else np.unique(limit.at(pool))]
    name, reason = limit.resource, limit.reason if pool.all() else ""
    where = (
        "" if reason else f" on the {format_count(int(pool.sum()), 'node')} eligible for these pods"
    )
    pods: Counter[int] = Counter()
    for kind, weight in weights.items():
        pods[weight] += instance.needed[kind]
    requested, free = sum(size * number for size, number in pods.items()), int(capacity.sum())
    if requested > free and (name or free < UNLIMITED_PODS // 2):
        summary = (
            f"{format_resource_quantity(name, requested)} requested, "
            f"{format_resource_quantity(name, free)} free{where}"
        )
        yield Refutation(weights, free, reason, f"{name or 'pod slots'}: {summary}")
    larger = 0
    for size in sorted(pods, reverse=True) if name else ():
        larger += pods[size]
        if (larger + len(capacity)) * size > free and larger > (
            places := int((capacity // size).sum())
        ):
            summary = (
                f"{format_count(larger, 'pod')} requesting at least {name} "
                f"{format_resource_quantity(name, size)}, "
                f"but {format_count(places, 'slot')} of that "
                f"size{where}"
            )
            yield Refutation({k: 1 for k in weights if weights[k] >= size}, places, reason, summary)


def _refute_by_anti_affinity(instance: ProblemInstance, left: TimeLeft) -> Iterator[Refutation]:
    """Refute mutually anti-affine kinds that together need more domains than they can use."""
    enemies: dict[TopologyPartition, dict[int, set[int]]] = defaultdict(lambda: defaultdict(set))
    for rule in instance.rules:
        if isinstance(rule, AntiAffinityRule):
            check_deadline(left)
            for one, other in product(
                kinds_with_role(rule, OWNS)[:MAX_NODE_POOLS], kinds_with_role(rule, COUNTS)
            ):
                if one != other:
                    enemies[rule.topologies[0]][one].add(other)
                    enemies[rule.topologies[0]][other].add(one)
    for topology, conflicts in enemies.items():
        needs, open_to = {}, {}
        for kind in conflicts:
            check_deadline(left)
            fits = topology.sums(instance.fits(kind))
            for rule in instance.rules_of[kind]:
                if (
                    isinstance(rule, CapacityLimit)
                    and rule.topology is topology
                    and rule.roles[kind]
                ):
                    fits = np.minimum(fits, rule.room // rule.roles[kind])
            held = np.cumsum(np.append(fits[-1], -np.sort(-fits[:-1])))
            needs[kind] = int((held < min(instance.needed[kind], UNLIMITED_PODS)).sum())
            open_to[kind] = fits[:-1] > 0
        for first in filter(needs.get, conflicts):
            check_deadline(left)
            clique, domains = {first}, open_to[first]
            for kind in sorted(filter(needs.get, conflicts[first]), key=lambda k: (-needs[k], k)):
                if clique <= conflicts[kind]:
                    clique, domains = clique | {kind}, domains | open_to[kind]
                    if (required := sum(needs[each] for each in clique)) > domains.sum():
                        places = format_count(required, "node" if topology.is_fine else "domain")
                        summary = (
                            f"anti-affinity requires {places}, but the pods can use only "
                            f"{domains.sum():,}"
                        )
                        yield Refutation(dict.fromkeys(sorted(clique), 1), summary=summary)


def _refute_affinity_cycles(instance: ProblemInstance) -> Iterator[Refutation]:
    """Refute pods whose required affinity can be met only by pods that wait for them in turn."""
    waits = [
        (kind, set(kinds_with_role(rule, COUNTS)))
        for rule in instance.rules
        if isinstance(rule, AffinityRule) and not any(each.any() for each in rule.running)
        for kind, role in rule.roles.items()
        if role == OWNS
    ]
    stuck = {kind for kind, _ in waits}
    while (still := {kind for kind, awaited in waits if awaited <= stuck}) != stuck:
        stuck = still
    yield from (Refutation({kind: 1}, 0) for kind in sorted(stuck) if instance.needed[kind])
