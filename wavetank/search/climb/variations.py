"""Lists the changes of one timeline: another disturbance, another duration or another placement."""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping
from itertools import starmap
from random import Random

from attrs import evolve

from wavetank.core.algorithms.round_robin import interleave
from wavetank.search.assumptions.assumptions import Assumptions, AssumptionSpace
from wavetank.search.assumptions.drawn_placement import draw_label
from wavetank.search.assumptions.durations import Range
from wavetank.search.climb.moves import Measured, Move
from wavetank.search.climb.nearness import Score

MAX_RANK = 8
"""Limit on the sum of the ranks of a move's place and its target."""

DRAWN_PLACEMENTS = 6
"""The number of placements that are drawn, to be tried after the unlucky ones."""

INNER_POINTS = (0.5, 0.75, 0.25)
"""Where in a wide range a duration is tried, after its ends."""

FINE_STEPS = 8
"""A range is wide from this many seconds. A duration inside it moves by this part of it at most."""

Recipe = tuple[Assumptions, tuple[Move, ...]]
"""What makes a timeline."""

type Change = tuple[str, Recipe]
"""A variation, and the name of what it changes in the assumptions, or "" if nothing."""


def variations(
    parent: Measured,
    measure: str,
    space: AssumptionSpace,
    effects: Mapping[str, Score],
    ineffective: Container[str],
) -> Iterator[Change]:
    """Yield the changes that may raise a measure, with further disturbances and others in turn.

    ``effects`` has the greatest score that each kind of disturbance has caused alone. The changes
    of assumptions that have been ``ineffective`` for similar timelines come last.
    """
    assumptions = parent.timeline.assumptions
    moves = further_moves(parent, measure, effects)
    extended = (("", (assumptions, (*parent.moves, each))) for each in moves)

    def changed() -> Iterator[Change]:
        postponed = []
        streams = _other_placements, _other_durations, _other_leaders
        for name, each in interleave(stream(assumptions, space) for stream in streams):
            if name in ineffective:
                postponed.append((name, (each, parent.moves)))
            else:
                yield name, (each, parent.moves)
        yield from postponed

    return interleave((extended, changed())) if parent.moves else extended


def further_moves(parent: Measured, measure: str, effects: Mapping[str, Score]) -> Iterator[Move]:
    """Yield each kind of disturbance once, before any is tried at another target or place."""
    kinds = sorted((each for each in parent.kinds if each in effects), key=effects.__getitem__)
    kinds = [*reversed(kinds), *(each for each in parent.kinds if each not in effects)]
    for total in range(MAX_RANK):
        for place in range(total + 1):
            moves = (Move(measure, place, kind, total - place) for kind in kinds)
            yield from (each for each in moves if parent.point_of(each) is not None)


def _other_placements(
    assumptions: Assumptions, space: AssumptionSpace
) -> Iterator[tuple[str, Assumptions]]:
    labels = [*space.placements, ""]
    if (moves := space.worst.moves) is not None and moves.usual:
        random = Random(0)
        labels += (draw_label(moves, random.randrange) for _ in range(DRAWN_PLACEMENTS))
    for label in dict.fromkeys(labels):
        if label != assumptions.placement:
            yield f"placement {label}", evolve(assumptions, placement=label)


def _other_leaders(
    assumptions: Assumptions, space: AssumptionSpace
) -> Iterator[tuple[str, Assumptions]]:
    for start in space.leader_starts():
        if start.leaders != assumptions.leaders:
            yield f"leaders {start.words()}", evolve(assumptions, leaders=start.leaders)


def _other_durations(
    assumptions: Assumptions, space: AssumptionSpace
) -> Iterator[tuple[str, Assumptions]]:
    """Change each duration once before any twice. The widest ranges have the most effect."""

    def changes(key: str, name: str, possible: Range) -> Iterator[tuple[str, Assumptions]]:
        label = f"{name} {key}"
        plain = evolve(assumptions, chosen=assumptions.chosen.discard(label))
        usual = space.seconds(plain, key, name, possible)
        for seconds in _other_values(possible, space.seconds(assumptions, key, name, possible)):
            changed = evolve(plain, chosen=plain.chosen.set(label, seconds))
            yield f"{label} {seconds}", plain if seconds == usual else changed

    variables = sorted(space.variables(), key=lambda each: each[2].least - each[2].most)
    return interleave(starmap(changes, variables))


def _other_values(possible: Range, present: int) -> Iterator[int]:
    """Yield the values near one inside the range, or else the other end and a few between."""
    width = possible.most - possible.least
    if possible.least < present < possible.most:
        step = max(width // FINE_STEPS, 1)
        steps = [step >> shift for shift in range(step.bit_length())]
        nearby = (present + sign * each for each in steps for sign in (1, -1))
        yield from (each for each in nearby if possible.least <= each <= possible.most)
        return
    yield possible.least if present == possible.most else possible.most
    if width >= FINE_STEPS:
        yield from (possible.least + round(part * width) for part in INNER_POINTS)
