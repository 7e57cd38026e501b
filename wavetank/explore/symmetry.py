"""Symmetry reduction: explores one of each set of states that differ only by renaming.

Such states are called *twins* in the code. An encoded state carries one *lane* per renaming: the
sum of the fingerprints of its renamed parts. A symmetric state has the same lanes in a different
order, so the smallest lane is the same for all of them. Because lanes are sums, each step updates
them by a delta (Zobrist, 1970).
"""

from __future__ import annotations

import typing
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from inspect import signature
from itertools import chain, permutations, product
from math import factorial, prod
from struct import Struct
from typing import Any

from wavetank.explore.fingerprints import ALL_BITS
from wavetank.explore.space import Broken, DoesNotApply, Question, Space
from wavetank.invariants.asking import Values
from wavetank.invariants.invariant import Kind
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.renaming import Renamer, Symmetry, exchanging

MOST = 120
"""Maximum number of renamings: the permutations of five items."""

SPOTS_FIRST, SPOTS_EVERY = 1000, 16
"""With spot checks, symmetry is checked for this many initial states, then at this interval."""

LANE_BYTES = 10
"""Size of a lane: enough for the sum of 65,536 fingerprints."""


def alike_in(start: Any, symmetry: Symmetry) -> list[list[Any]]:
    """Return the groups of two or more items that can be swapped without changing ``start``."""
    unchanged = Renamer(exchanging(start, [(symmetry, {})]))(start)
    groups: list[list[Any]] = []
    for item in symmetry.of(start):
        for group in groups:
            swap = {item: group[0], group[0]: item}
            if Renamer(exchanging(start, [(symmetry, swap)]))(start) == unchanged:
                group.append(item)
                break
        else:
            groups.append([item])
    return [group for group in groups if len(group) > 1]


class Renamings:
    """The permutations of the items that are interchangeable in ``start``.

    ``all`` lists them, starting with the identity. ``composed[a][b]`` is the index of renaming
    ``a`` followed by renaming ``b``.
    """

    def __init__(
        self,
        question: Question,
        start: Any,
        symmetries: Iterable[Symmetry],
        *,
        spot_checks: bool = False,
    ) -> None:
        self._spot_checks, self._places = spot_checks, 0
        groups = [(each, group) for each in symmetries for group in alike_in(start, each)]
        count = prod(factorial(len(group)) for _, group in groups)
        if count > MOST:
            raise DoesNotApply("symmetry", f"{count:,} renamings; {MOST} at most")
        choices = [
            [(each, dict(zip(group, order, strict=True))) for order in permutations(group)]
            for each, group in groups
        ]
        self.all = [Renamer(exchanging(start, chosen)) for chosen in product(*choices)]
        orders = list(product(*(permutations(range(len(group))) for _, group in groups)))
        at = {order: number for number, order in enumerate(orders)}
        self.composed = [[at[tuple(map(_then, one, other))] for other in orders] for one in orders]
        ghosts = chain.from_iterable(inv.ghosts for inv in question.invariants)
        self._hints = {ghost.name: _first_hint(ghost.fold) for ghost in ghosts} | {
            inv.name: _first_hint(inv.check) for inv in question.of_kind(Kind.HISTORY)
        }

    def is_due(self) -> bool:
        """Return whether symmetry should be checked for the next state."""
        self._places += 1
        is_spot = self._places <= SPOTS_FIRST or not self._places % SPOTS_EVERY
        return is_spot or not self._spot_checks

    def known(self, way: Renamer, states: Values) -> Values:
        """Return the values of monitors or ghost variables under the renaming ``way``."""
        return FrozenMap({name: way(state, self._hints[name]) for name, state in states.items()})


def _then(first: tuple[int, ...], second: tuple[int, ...]) -> tuple[int, ...]:
    return tuple(second[at] for at in first)


def _first_hint(function: Callable[..., Any]) -> Any:
    """Return the state type of a monitor or ghost variable: its first parameter's annotation."""
    try:
        hints = typing.get_type_hints(function, include_extras=True)
    except NameError:
        return Any
    return hints.get(next(iter(signature(function).parameters)), Any)


@contextmanager
def of_twins() -> Iterator[None]:
    """Treat a violation inside this block as a symmetry failure: the original state had none."""
    try:
        yield
    except Broken:
        raise DoesNotApply("symmetry", "an invariant breaks under other names only") from None


def hold_against_twins(space: Space, place: Any, twins: Iterable[Any]) -> None:
    """Raise :class:`DoesNotApply` unless ``twins`` are valid and have the same successors as
    ``place``.
    """
    space.checks["symmetry"] += 1
    _hold_against(space, place, twins)


def hold_against_tidied(space: Space, place: Any, tidied: Callable[[Any], Any]) -> None:
    """Check that each successor of ``place`` is equivalent to its ``Symmetry.tidy`` form."""
    for _, successor in space.steps(place):
        if (twin := tidied(successor)) != successor:
            try:
                _leads_to(space, twin)
            except Broken:  # the search reports it when it gets there
                continue
            try:
                _hold_against(space, twin, [successor])
            except DoesNotApply:
                raise DoesNotApply("symmetry", "what `tidy` takes off makes a difference") from None


def _hold_against(space: Space, place: Any, twins: Iterable[Any]) -> None:
    expected = _leads_to(space, place)
    for twin in dict.fromkeys(twins):
        with of_twins():
            space.ask([twin])
            actual = _leads_to(space, twin)
        if expected.keys() != actual.keys():
            action = (expected | actual)[min(expected.keys() ^ actual.keys())]
            raise DoesNotApply("symmetry", f"names make a difference when {action.sentence()}")


def _leads_to(space: Space, place: Any) -> dict[int, Any]:
    steps = list(space.steps(place))
    fingerprints = space.fingerprints([successor for _, successor in steps])
    return dict(zip(fingerprints, (action for action, _ in steps), strict=True))


class Lanes:
    """Layout of the lanes for ``count`` renamings, which take ``bits`` bits of an encoded state."""

    def __init__(self, count: int) -> None:
        self.count = count
        self.bits = 8 * LANE_BYTES * count
        self._unpack = Struct("<" + "Q2x" * count).unpack

    def of(self, fingerprints: Iterable[int]) -> int:
        """Pack a part's fingerprints, one per renaming, into lanes."""
        return sum(each << 8 * LANE_BYTES * at for at, each in enumerate(fingerprints))

    def least(self, places: Sequence[int], at: int = 0) -> list[int]:
        """Return the smallest lane of each state. Only lanes may be stored from bit ``at`` up."""
        if self.count == 1:
            return [place >> at & ALL_BITS for place in places]
        size, unpack = self.bits // 8, self._unpack
        return [min(unpack((place >> at).to_bytes(size, "little"))) for place in places]
