"""The corners of the ranges in which containers differ: each duration of each is at one end.

For example, a start-up and a shutdown of two containers make four variables, and so 16 corners.
Routing is slow in all of them, and so are the kubelet's own steps if any container starts slowly.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import compress, product
from typing import NamedTuple

from wavetank.core.algorithms.round_robin import interleave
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


class _Variable(NamedTuple):
    """A ``duration`` with two ends, such as the start-up, of the ``container`` with this key."""

    duration: str
    container: str

    def __str__(self) -> str:
        """Return the variable's key in ``Assumptions.chosen``."""
        return f"{self.duration} {self.container}"


def _variables(space: AssumptionSpace) -> list[_Variable]:
    return [_Variable(name, key) for key, name, _ in space.variables() if name in _OF_CONTAINERS]


def names_in_corners(space: AssumptionSpace) -> list[str]:
    """Return the durations that each container has at either end, independently of the rest.

    If there are none, only the boot of a host can have two ends.
    """
    if variables := _variables(space):
        return list(dict.fromkeys(each.duration for each in variables))
    return [BOOT] if BOOT in space.varying() else []


def corner_of(space: AssumptionSpace, assumptions: Assumptions) -> tuple[int, ...]:
    """Return the values of :func:`names_in_corners`, which alone distinguish two corners."""
    names = names_in_corners(space)
    return tuple(
        space.seconds(assumptions, key, name, possible)
        for key, name, possible in space.variables()
        if name in names
    )


def has_few_corners(space: AssumptionSpace) -> bool:
    """Return whether the space's timings and :func:`further_corners` are all the corners."""
    return 1 << len(_variables(space)) <= MAX_CORNERS


def further_corners(space: AssumptionSpace) -> list[Assumptions]:
    """Return the corners that the space's timings lack, those most likely to fail first."""
    variables = _variables(space)
    timings = space.timings()
    known = {_with_durations(variables, each.longest) for each in timings}
    slow_sets = dict.fromkeys(_slow_sets(variables, wants_all=has_few_corners(space)))
    corners = [_corner(space, variables, slow) for slow in slow_sets if slow not in known]
    if timings and PROBE_PHASE in timings[0].longest and space.may_restart():
        # A late probe delays readiness, but an early one is the first to restart a container.
        corners.append(_longest_except(timings[0].longest, PROBE_PHASE))
    if variables and BOOT in space.varying():
        # A procedure may rely on a boot to outlast a container's start, or the reverse.
        corners.append(_longest_except(space.varying(), BOOT))
        corners.append(Assumptions(longest=(BOOT,)))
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
    routing = tuple(name for name in space.varying() if name in CLUSTER_DURATIONS)
    points = []
    for share in INNER_POINTS:
        chosen = {
            str(_Variable(name, key)): each.least + round(share * (each.most - each.least))
            for key, name, each in space.variables()
            if name in _OF_CONTAINERS
        }
        if chosen:
            points.append(Assumptions(longest=routing, chosen=FrozenMap(chosen)))
    return list(dict.fromkeys(points))  # in a narrow range, two shares give the same seconds


def _longest_except(durations: Iterable[str], shortest: str) -> Assumptions:
    return Assumptions(longest=tuple(name for name in durations if name != shortest))


def _with_durations(variables: list[_Variable], durations: Sequence[str]) -> frozenset[_Variable]:
    return frozenset(each for each in variables if each.duration in durations)


def _subsets[T](items: list[T]) -> Iterator[list[T]]:
    for is_included in product((False, True), repeat=len(items)):
        yield list(compress(items, is_included))


def _slow_sets(variables: list[_Variable], *, wants_all: bool) -> Iterator[frozenset[_Variable]]:
    """Yield the variables that are at their upper end in each corner. A corner may recur."""
    varied = {each.duration for each in variables}
    choices = list(_subsets([name for name in _OF_CONTAINERS if name in varied]))

    # All containers are alike.
    for slow_durations in choices:
        yield _with_durations(variables, slow_durations)

    # One container has the slow durations, and all others have the opposite. Slow starts are first.
    for slow_durations in sorted(choices, key=lambda each: STARTUP not in each):
        alike = _with_durations(variables, slow_durations)
        for container in dict.fromkeys(each.container for each in variables):
            others = {each for each in variables if each.container != container}
            yield alike.symmetric_difference(others)

    if wants_all:
        yield from map(frozenset, _subsets(variables))


def _corner(
    space: AssumptionSpace, variables: list[_Variable], slow: frozenset[_Variable]
) -> Assumptions:
    """Return a corner as the end that most containers have, and the exceptions."""
    containers = Counter(each.duration for each in variables)
    slow_containers = Counter(each.duration for each in slow)
    mostly_slow = {name for name, count in slow_containers.items() if 2 * count > containers[name]}
    exceptions = {
        str(each): MAX_SECONDS if each in slow else 0  # each stands for the nearer end
        for each in variables
        if (each in slow) != (each.duration in mostly_slow)
    }
    wanted = {*mostly_slow, *CLUSTER_DURATIONS}
    if slow_containers.keys() - {SHUTDOWN}:
        wanted.update(KUBELET_DURATIONS)
    longest = tuple(name for name in space.varying() if name in wanted)
    return Assumptions(longest=longest, chosen=FrozenMap(exceptions))
