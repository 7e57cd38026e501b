"""Orders the injections of one kind of event on one line, which a loop may pass many times.

One injection stands for the line. Then each role of a target gets one in the first, the last and
a middle iteration, and in those that are unlike the others. The rest is sampled evenly, except
that nodes without pods are hit more seldom. An error status needs only the first iteration, since
the same handler gets it in each.

A helper's line counts once for each line that calls it. In the sample, the lines take turns.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from wavetank.core.traces.places import STATUS_EVENTS, Place, When
from wavetank.model.grouping import group_by, group_pairs
from wavetank.search.timelines.inside_rules import Event, InjectionGroup, LineEvent, Tier
from wavetank.stateful.calls.call_records import CallRecord

MAX_UNUSUAL_ITERATIONS = 3
"""Most iterations that get each role because they differ from the first, middle and last one."""

MAX_POINTS_OF_SHORT_WAIT = 10
"""A longer wait, such as that of ``upgrade_nodes``, is treated as a loop over its points."""


class Candidates(NamedTuple):
    """The ``events`` of one kind at an injection point of the call with the index ``call``.

    ``idle`` has those that hit a node without pods.
    """

    place: Place
    call: int
    events: tuple[Event, ...]
    idle: frozenset[Event] = frozenset()


def key_injections(
    places: Sequence[Candidates],
    calls: Sequence[CallRecord],
    roles: Callable[[Candidates], dict[Event, set[Hashable]]],
) -> Iterator[tuple[Place, Event]]:
    """Yield injections that cover the roles, and the moments before, during and after a call."""
    for iteration in _key_iterations(places, calls):
        covered: set[Hashable] = set()
        for each in sorted(iteration, key=lambda each: each.place.when is not When.DURING):
            for event, own in roles(each).items():
                wanted = {each.place.when, *own}
                if not wanted <= covered:
                    covered |= wanted
                    yield each.place, event


def grouped(
    line: LineEvent, places: Sequence[Candidates], keys: Sequence[tuple[Place, Event]]
) -> Iterator[InjectionGroup]:
    """Yield each of the key injections by itself, and then the other events of each point."""
    idle = {each.place: each.idle for each in places}
    for turn, (place, event) in enumerate(keys):
        tier = Tier.ROLE if turn else Tier.LINE
        yield InjectionGroup(line, place, (event,), tier, turn, is_idle=event in idle[place])
    taken = group_pairs(keys)
    spread = sorted(range(len(places)), key=_reversed_bits)
    for turn, (place, _, events, _) in enumerate(places[index] for index in spread):
        left = (each for each in events if each not in taken.get(place, ()))
        for is_idle, alike in group_by(left, idle[place].__contains__).items():
            yield InjectionGroup(line, place, tuple(alike), Tier.SAMPLE, turn, len(places), is_idle)


def _reversed_bits(index: int) -> str:
    """Return a sort key that halves the gaps again and again: 0, 4, 2, 6, 1, 5, 3, 7."""
    return f"{index:032b}"[::-1]


def _key_iterations(
    places: Sequence[Candidates], calls: Sequence[CallRecord]
) -> list[list[Candidates]]:
    if places[0].events[0] in STATUS_EVENTS:
        return [list(places)]
    iterations = _iterations(places)
    chosen = dict.fromkeys((0, len(iterations) - 1, len(iterations) // 2))
    alike = group_by(range(len(iterations)), lambda n: _context(calls, iterations[n][0].call))
    unusual = [each[0] for each in alike.values() if chosen.keys().isdisjoint(each)]
    if len(unusual) > MAX_UNUSUAL_ITERATIONS:  # they all differ, as with a counter
        unusual = []
    return [iterations[index] for index in (*chosen, *unusual)]


def _iterations(places: Sequence[Candidates]) -> list[list[Candidates]]:
    """Group injection points by iteration. A poll is one iteration of any loop around it."""
    iterations = [[places[0]]]
    for last, each in pairwise(places):
        if each.call > last.call + 1 or each.place.call != last.place.call:
            iterations.append([])
        iterations[-1].append(each)
    is_loop = places[0].call != places[-1].call or len(places) > MAX_POINTS_OF_SHORT_WAIT
    return [[each] for each in places] if is_loop and len(iterations) == 1 else iterations


def _context(calls: Sequence[CallRecord], index: int) -> Hashable:
    """Return the lines and the numeric arguments of a call and the two before it."""
    return tuple(
        (call.stack, *(each for each in call.values if isinstance(each, int)))
        for call in calls[max(index - 2, 0) : index + 1]
    )
