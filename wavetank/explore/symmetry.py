"""Of worlds that differ by the names of interchangeable things alone, *twins*, one is enough.

A place that is made of parts carries a *lane* for each renaming: the sum of the fingerprints of its
renamed parts. A twin has the same lanes in another order, so the least of them is the same for all
twins. As sums the lanes follow every step by a difference (Zobrist, 1970).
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
"""Renamings that are looked at: those of five things."""

SPOTS_FIRST, SPOTS_EVERY = 1000, 16
"""With spot checks the first so many places are held against their twins, then one in so many."""

LANE_BYTES = 10
"""Room for the sum of 65,536 fingerprints."""


def alike_in(start: Any, symmetry: Symmetry) -> list[list[Any]]:
    """The groups of two or more things that can be exchanged and leave ``start`` as it is."""
    same = Renamer(exchanging(start, [(symmetry, {})]))(start)
    groups: list[list[Any]] = []
    for thing in symmetry.of(start):
        for group in groups:
            swap = {thing: group[0], group[0]: thing}
            if Renamer(exchanging(start, [(symmetry, swap)]))(start) == same:
                group.append(thing)
                break
        else:
            groups.append([thing])
    return [group for group in groups if len(group) > 1]


class Renamings:
    """``all`` ways to exchange what is alike in ``start``, first that which exchanges nothing.

    ``composed[one][other]``: which of them is the one, and then the other.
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
        """Whether the next place is held against its twins."""
        self._places += 1
        is_spot = self._places <= SPOTS_FIRST or not self._places % SPOTS_EVERY
        return is_spot or not self._spot_checks

    def known(self, way: Renamer, states: Values) -> Values:
        """What monitors or ghosts know, under other names."""
        return FrozenMap({name: way(state, self._hints[name]) for name, state in states.items()})


def _then(one: tuple[int, ...], other: tuple[int, ...]) -> tuple[int, ...]:
    return tuple(other[at] for at in one)


def _first_hint(function: Callable[..., Any]) -> Any:
    """What the state of a monitor or ghost is made of, as its function says."""
    try:
        hints = typing.get_type_hints(function, include_extras=True)
    except NameError:
        return Any
    return hints.get(next(iter(signature(function).parameters)), Any)


@contextmanager
def of_twins() -> Iterator[None]:
    """What breaks in here has held under the first names."""
    try:
        yield
    except Broken:
        raise DoesNotApply("symmetry", "an invariant breaks under other names only") from None


def hold_against_twins(space: Space, place: Any, twins: Iterable[Any]) -> None:
    """Raise :class:`DoesNotApply` unless the twins hold, and go on, as the place does."""
    space.checks["symmetry"] += 1
    _hold_against(space, place, twins)


def hold_against_tidied(space: Space, place: Any, tidied: Callable[[Any], Any]) -> None:
    """The same of each place one step on, beside what ``Symmetry.tidy`` leaves of it."""
    for _, then in space.steps(place):
        if (twin := tidied(then)) != then:
            try:
                _leads_to(space, twin)
            except Broken:  # it has its turn later
                continue
            try:
                _hold_against(space, twin, [then])
            except DoesNotApply:
                raise DoesNotApply("symmetry", "what `tidy` takes off makes a difference") from None


def _hold_against(space: Space, place: Any, twins: Iterable[Any]) -> None:
    own = _leads_to(space, place)
    for twin in dict.fromkeys(twins):
        with of_twins():
            space.ask([twin])
            other = _leads_to(space, twin)
        if own.keys() != other.keys():
            action = (own | other)[min(own.keys() ^ other.keys())]
            raise DoesNotApply("symmetry", f"names make a difference when {action.sentence()}")


def _leads_to(space: Space, place: Any) -> dict[int, Any]:
    steps = list(space.steps(place))
    fingerprints = space.fingerprints([then for _, then in steps])
    return dict(zip(fingerprints, (action for action, _ in steps), strict=True))


class Lanes:
    """A lane for each of so many renamings, in ``bits`` bits of a place's number."""

    def __init__(self, count: int) -> None:
        self.count = count
        self.bits = 8 * LANE_BYTES * count
        self._unpack = Struct("<" + "Q2x" * count).unpack

    def of(self, fingerprints: Iterable[int]) -> int:
        """The lanes of a part that has these fingerprints under the renamings."""
        return sum(each << 8 * LANE_BYTES * at for at, each in enumerate(fingerprints))

    def least(self, places: Sequence[int], at: int = 0) -> list[int]:
        """The fingerprints of places that have nothing but their lanes from bit ``at`` on."""
        if self.count == 1:
            return [place >> at & ALL_BITS for place in places]
        size, unpack = self.bits // 8, self._unpack
        return [min(unpack((place >> at).to_bytes(size, "little"))) for place in places]
