"""What counting refutes, at any size and in one sentence.

One kind against its places; all that is asked against all that is free; pods of at least some size
against places of that size. That it finds nothing proves nothing.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from itertools import chain, product

import numpy as np

from wavetank.invariants.counted import counted
from wavetank.invariants.feasibility.deadline import Left, go_on
from wavetank.invariants.feasibility.deciders.instance import Instance, Refuted
from wavetank.invariants.feasibility.deciders.rules import (
    ANY_NUMBER,
    COUNTS,
    OWNS,
    Apart,
    Array,
    Limit,
    Near,
    Spread,
    Topology,
    having,
)
from wavetank.invariants.feasibility.words import some
from wavetank.model.api.quantity import format_amount

POOLS_MAX = 32
"""So many sets of nodes that pods are confined to are counted apart, those with most pods."""


def count(instance: Instance, left: Left) -> Refuted | None:
    """The first count that does not come out."""
    counts = chain(
        _kinds(instance, left),
        _sums(instance, left),
        _never_first(instance),
        _enemies(instance, left),
    )
    return next(counts, None)


def _kinds(instance: Instance, left: Left) -> Iterator[Refuted]:
    for kind, needed in enumerate(instance.needed):
        go_on(left)
        places = min(_places(instance, kind))
        if places < min(needed, ANY_NUMBER):
            names = dict.fromkeys(instance.problem.groups[g].name for g in instance.groups[kind])
            said = f"{counted(needed, 'pod')} of {some(list(names))}, and places for {places:,}"
            yield Refuted({kind: 1}, places, summary=said)


def _places(instance: Instance, kind: int) -> Iterator[int]:
    """Bounds on how many pods of the kind can be placed: by node, and by each of its rules."""
    fits = instance.fits(kind)
    yield int(fits.sum())
    for rule in instance.rules_of[kind]:
        role = rule.roles[kind]
        if isinstance(rule, Limit) and rule.topology is not None and role:
            yield int(np.minimum(rule.topology.sums(fits), rule.room // role).sum())
        elif isinstance(rule, Spread) and role == OWNS | COUNTS and len(rule.roles) <= POOLS_MAX:
            (topology,), (running,) = rule.topologies, rule.running
            most = running + sum(topology.sums(instance.fits(k)) for k in having(rule, COUNTS))
            level = rule.skew + (0 if rule.few else most[:-1].min())
            own = topology.sums(fits)
            yield int(np.clip(level - running, 0, own)[:-1].sum() + own[-1])
        elif isinstance(rule, Near) and role & OWNS and COUNTS not in rule.roles.values():
            for topology, running in zip(rule.topologies, rule.running, strict=True):
                own = topology.sums(fits)
                yield int(own[running > 0].sum() if running[:-1].any() else own.max())


def _sums(instance: Instance, left: Left) -> Iterator[Refuted]:
    """Each limit, over all nodes and over each set of nodes that some pods cannot leave."""
    masks = {id(mask): mask for mask in instance.allowed}
    pods: Counter[int] = Counter()
    for mask, needed in zip(instance.allowed, instance.needed, strict=True):
        pods[id(mask)] += needed
    limits = [limit for limit in instance.limits if limit.resource or len(limit.roles) > 1]
    pools = [masks[key] for key, _ in pods.most_common(POOLS_MAX) if not masks[key].all()]
    for pool in (np.ones(instance.nodes, bool), *pools):
        inside = {key for key, mask in masks.items() if not (mask > pool).any()}
        for limit in limits:
            go_on(left)
            weights = {
                kind: weight
                for kind, weight in limit.roles.items()
                if weight and instance.needed[kind] and id(instance.allowed[kind]) in inside
            }
            if weights:
                yield from _against(instance, limit, weights, pool)


def _against(
    instance: Instance, limit: Limit, weights: Mapping[int, int], pool: Array
) -> Iterator[Refuted]:
    room = limit.room[pool if limit.topology is None else np.unique(limit.at(pool))]
    name, reason = limit.resource, limit.reason if pool.all() else ""
    where = "" if reason else f" on the {counted(int(pool.sum()), 'node')} open to these pods"
    pods: Counter[int] = Counter()
    for kind, weight in weights.items():
        pods[weight] += instance.needed[kind]
    asked, free = sum(size * number for size, number in pods.items()), int(room.sum())
    if asked > free and (name or free < ANY_NUMBER // 2):
        said = f"{format_amount(name, asked)} asked, {format_amount(name, free)} free{where}"
        yield Refuted(weights, free, reason, f"{name or 'places'}: {said}")
    larger = 0
    for size in sorted(pods, reverse=True) if name else ():
        larger += pods[size]
        if (larger + len(room)) * size > free and larger > (places := int((room // size).sum())):
            said = (
                f"{counted(larger, 'pod')} of at least {name} {format_amount(name, size)}, and "
                f"{counted(places, 'place')} of that size{where}"
            )
            yield Refuted({k: 1 for k in weights if weights[k] >= size}, places, reason, said)


def _enemies(instance: Instance, left: Left) -> Iterator[Refuted]:
    """Kinds of which no two share a domain need more domains together than are open to them."""
    enemies: dict[Topology, dict[int, set[int]]] = defaultdict(lambda: defaultdict(set))
    for rule in instance.rules:
        if isinstance(rule, Apart):
            go_on(left)
            for one, other in product(having(rule, OWNS)[:POOLS_MAX], having(rule, COUNTS)):
                if one != other:
                    enemies[rule.topologies[0]][one].add(other)
                    enemies[rule.topologies[0]][other].add(one)
    for topology, of in enemies.items():
        needs, open_to = {}, {}
        for kind in of:
            go_on(left)
            fits = topology.sums(instance.fits(kind))
            for rule in instance.rules_of[kind]:
                if isinstance(rule, Limit) and rule.topology is topology and rule.roles[kind]:
                    fits = np.minimum(fits, rule.room // rule.roles[kind])
            held = np.cumsum(np.append(fits[-1], -np.sort(-fits[:-1])))
            needs[kind] = int((held < min(instance.needed[kind], ANY_NUMBER)).sum())
            open_to[kind] = fits[:-1] > 0
        for first in filter(needs.get, of):
            go_on(left)
            clique, domains = {first}, open_to[first]
            for kind in sorted(filter(needs.get, of[first]), key=lambda k: (-needs[k], k)):
                if clique <= of[kind]:
                    clique, domains = clique | {kind}, domains | open_to[kind]
                    if (asked := sum(needs[each] for each in clique)) > domains.sum():
                        places = counted(asked, "node" if topology.is_fine else "domain")
                        said = f"to keep apart they need {places}, and have {domains.sum():,}"
                        yield Refuted(dict.fromkeys(sorted(clique), 1), summary=said)


def _never_first(instance: Instance) -> Iterator[Refuted]:
    """Pods that wait for each other: each must be near one that cannot come before it."""
    waits = [
        (kind, set(having(rule, COUNTS)))
        for rule in instance.rules
        if isinstance(rule, Near) and not any(each.any() for each in rule.running)
        for kind, role in rule.roles.items()
        if role == OWNS
    ]
    stuck = {kind for kind, _ in waits}
    while (still := {kind for kind, awaited in waits if awaited <= stuck}) != stuck:
        stuck = still
    yield from (Refuted({kind: 1}, 0) for kind in sorted(stuck) if instance.needed[kind])
