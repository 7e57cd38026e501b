"""The corners of the ranges in which containers differ: each duration of each is at one end.

Routing is slow in all of them, and so are the kubelet's own steps if any container starts slowly.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import product
from typing import NamedTuple

from wavetank.core.support.round_robin import interleave
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.grouping import group_pairs
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions, AssumptionSpace
from wavetank.search.assumptions.durations import (
    BOOT,
    CLUSTER_DURATIONS,
    CREATION,
    ENDPOINTS,
    KUBELET_DURATIONS,
    LOAD_BALANCER,
    MAX_SECONDS,
    PROBE_PHASE,
    RUN,
    SHUTDOWN,
    STARTUP,
)

MAX_CORNERS = 16
"""Most corners that are all tried. Beyond that, one container at a time differs from the others."""

INNER_POINTS = (0.5, 0.25, 0.75)
"""Where in their ranges the durations are, between the corners."""

_OF_CONTAINERS = (STARTUP, RUN, SHUTDOWN)


_SLOW_TOGETHER = {
    BOOT: (BOOT,),
    STARTUP: (STARTUP, CREATION, ENDPOINTS, LOAD_BALANCER),
    RUN: (RUN, CREATION),
    SHUTDOWN: (SHUTDOWN, ENDPOINTS, LOAD_BALANCER),
}
"""For the duration of a slow peer, all those that are longest in its corner."""


class Peer(NamedTuple):
    """A host's name or a pod's key, and a duration that it has in common with others."""

    duration: str
    name: str


def _varying(space: AssumptionSpace) -> list[tuple[str, str]]:
    """Return the name and the container of each duration that has two ends."""
    return [(name, key) for key, name, _ in space.variables() if name in _OF_CONTAINERS]


def names_in_corners(space: AssumptionSpace) -> list[str]:
    """Return the durations that each container has at either end, independently of the rest.

    If there are none, only the boot of a host can have two ends.
    """
    names = list(dict.fromkeys(name for name, _ in _varying(space)))
    return names or [name for name in space.varying() if name == BOOT]


def corner_of(space: AssumptionSpace, assumptions: Assumptions) -> tuple[int, ...]:
    """Return the values of :func:`names_in_corners`, which alone distinguish two corners."""
    names = names_in_corners(space)
    variables = (each for each in space.variables() if each[1] in names)
    return tuple(space.seconds(assumptions, *each) for each in variables)


def has_few_corners(space: AssumptionSpace) -> bool:
    """Return whether the alternatives and :func:`further_corners` are all the corners."""
    return 1 << len(_varying(space)) <= MAX_CORNERS


def further_corners(space: AssumptionSpace) -> list[Assumptions]:
    """Return the corners that the space's alternatives lack, those most likely to fail first."""
    varying, alternatives = _varying(space), space.timings()
    known = {frozenset(e for e in varying if e[0] in each.longest) for each in alternatives}
    slow_sets = (each for each in _slow_sets(varying, has_few_corners(space)) if each not in known)
    corners = [_corner(space, varying, each) for each in dict.fromkeys(slow_sets)]
    if alternatives and PROBE_PHASE in (slow := alternatives[0].longest) and space.may_restart():
        # A late probe delays readiness, but an early one is the first to restart a container.
        corners.append(Assumptions(tuple(name for name in slow if name != PROBE_PHASE)))
    if varying and BOOT in space.varying():
        # A procedure may rely on a boot to outlast a container's start, or the reverse.
        corners.append(Assumptions(tuple(name for name in space.varying() if name != BOOT)))
        corners.append(Assumptions((BOOT,)))
    return [each for each in corners if each != LUCKIEST]


def unequal_corners(
    space: AssumptionSpace, peers: Iterable[Peer], per_duration: int | None = None
) -> list[Assumptions]:
    """Return the corners in which one of the peers is slow. The durations take turns."""
    groups = []
    for duration, names in group_pairs(peers).items():
        slow = tuple(each for each in space.varying() if each in _SLOW_TOGETHER[duration])
        if duration in slow or CREATION in slow:
            groups.append([Assumptions(slow, slow_peer=name) for name in names[:per_duration]])
    return list(interleave(map(iter, groups)))


def inner_points(space: AssumptionSpace) -> list[Assumptions]:
    """Return a few points between the corners, at which all containers are equally far."""
    ranges = {f"{n} {key}": each for key, n, each in space.variables() if n in _OF_CONTAINERS}
    routing = tuple(name for name in space.varying() if name in CLUSTER_DURATIONS)
    points = (
        {name: each.least + round(part * (each.most - each.least)) for name, each in ranges.items()}
        for part in INNER_POINTS
    )
    return [*dict.fromkeys(Assumptions(routing, chosen=FrozenMap(each)) for each in points if each)]


def _slow_sets(
    varying: list[tuple[str, str]], are_few: bool
) -> Iterator[frozenset[tuple[str, str]]]:
    """Yield the durations that are at their upper end in each corner."""
    names = [name for name in _OF_CONTAINERS if any(name == each[0] for each in varying)]
    uniform = [
        {n for n, is_slow in zip(names, ends, strict=True) if is_slow} for ends in _ends(names)
    ]
    yield from (frozenset(each for each in varying if each[0] in slow) for slow in uniform)
    # Each container is in one corner, and all others are in the opposite one.
    for slow in sorted(uniform, key=lambda each: STARTUP not in each):
        for container in dict.fromkeys(key for _, key in varying):
            yield frozenset((n, key) for n, key in varying if (n in slow) == (key == container))
    for ends in _ends(varying) if are_few else ():
        yield frozenset(each for each, is_slow in zip(varying, ends, strict=True) if is_slow)


def _ends(durations: list[str] | list[tuple[str, str]]) -> Iterator[tuple[bool, ...]]:
    return product((False, True), repeat=len(durations))


def _corner(
    space: AssumptionSpace, varying: list[tuple[str, str]], slow: frozenset[tuple[str, str]]
) -> Assumptions:
    """Return a corner as the end that most containers have, and the exceptions."""
    mostly_slow = {
        name
        for name in _OF_CONTAINERS
        if 2 * sum(n == name for n, _ in slow) > sum(n == name for n, _ in varying)
    }
    chosen = {
        f"{name} {key}": MAX_SECONDS if (name, key) in slow else 0
        for name, key in varying
        if ((name, key) in slow) != (name in mostly_slow)
    }
    kubelet = KUBELET_DURATIONS if any(name != SHUTDOWN for name, _ in slow) else ()
    wanted = (*mostly_slow, *CLUSTER_DURATIONS, *kubelet)
    longest = tuple(name for name in space.varying() if name in wanted)
    return Assumptions(longest, chosen=FrozenMap(chosen))
