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
from itertools import chain, permutations, product
from math import factorial, prod
from struct import Struct
from typing import Any

from wavetank.invariants.evaluation import NamedValues
from wavetank.invariants.invariant import Kind
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.renaming import Renamer, Symmetry, permutation_renaming
from wavetank.model.signatures import signature
from wavetank.search.explore.fingerprints import FINGERPRINT_MASK
from wavetank.search.explore.space import ReductionFailed, SearchProblem, StateSpace, ViolationFound

MAX_PERMUTATIONS = 120
"""Maximum number of renamings: the permutations of five items."""

SPOT_CHECK_FIRST = 1000
SPOT_CHECK_INTERVAL = 16
"""With spot checks, symmetry is checked for this many initial states, then at this interval."""

PERMUTATION_HASH_BYTES = 10
"""Size of a lane: enough for the sum of 65,536 fingerprints."""


def find_interchangeable_groups(start: Any, symmetry: Symmetry) -> list[list[Any]]:
    """Return the groups of two or more items that can be swapped without changing ``start``."""
    unchanged = Renamer(permutation_renaming(start, [(symmetry, {})]))(start)
    groups: list[list[Any]] = []
    for item in symmetry.of(start):
        for group in groups:
            swap = {item: group[0], group[0]: item}
            if Renamer(permutation_renaming(start, [(symmetry, swap)]))(start) == unchanged:
                group.append(item)
                break
        else:
            groups.append([item])
    return [group for group in groups if len(group) > 1]


class SymmetryPermutations:
    """The permutations of the items that are interchangeable in ``start``.

    ``all`` lists them, starting with the identity. ``composed[a][b]`` is the index of renaming
    ``a`` followed by renaming ``b``.
    """

    def __init__(
        self,
        problem: SearchProblem,
        start: Any,
        symmetries: Iterable[Symmetry],
        *,
        spot_checks: bool = False,
    ) -> None:
        self._spot_checks = spot_checks
        self._states_counted = 0
        groups = [
            (symmetry, group)
            for symmetry in symmetries
            for group in find_interchangeable_groups(start, symmetry)
        ]
        count = prod(factorial(len(group)) for _, group in groups)
        if count > MAX_PERMUTATIONS:
            raise ReductionFailed(
                "symmetry", f"{count:,} permutations exceed the limit of {MAX_PERMUTATIONS}"
            )
        choices = [
            [(symmetry, dict(zip(group, order, strict=True))) for order in permutations(group)]
            for symmetry, group in groups
        ]
        self.all = [Renamer(permutation_renaming(start, chosen)) for chosen in product(*choices)]
        orders = list(product(*(permutations(range(len(group))) for _, group in groups)))
        index_of = {order: number for number, order in enumerate(orders)}
        self.composed = [
            [
                index_of[tuple(map(_compose_permutations, one, other, strict=False))]
                for other in orders
            ]
            for one in orders
        ]
        ghosts = chain.from_iterable(inv.all_ghosts for inv in problem.invariants)
        self._hints = {ghost.name: _first_parameter_hint(ghost.fold) for ghost in ghosts} | {
            inv.name: _first_parameter_hint(inv.check) for inv in problem.of_kind(Kind.HISTORY)
        }

    def is_due(self) -> bool:
        """Return whether symmetry should be checked for the next state."""
        self._states_counted += 1
        counted = self._states_counted
        is_spot = counted <= SPOT_CHECK_FIRST or counted % SPOT_CHECK_INTERVAL == 0
        return is_spot or not self._spot_checks

    def rename_values(self, renamer: Renamer, values: NamedValues) -> NamedValues:
        """Return the values of monitors or ghost variables under a renaming."""
        return FrozenMap({name: renamer(each, self._hints[name]) for name, each in values.items()})


def _compose_permutations(first: tuple[int, ...], second: tuple[int, ...]) -> tuple[int, ...]:
    return tuple(second[index] for index in first)


def _first_parameter_hint(function: Callable[..., Any]) -> Any:
    """Return the state type of a monitor or ghost variable: its first parameter's annotation."""
    try:
        hints = typing.get_type_hints(function, include_extras=True)
    except NameError:
        return Any
    return hints.get(next(iter(signature(function).parameters)), Any)


@contextmanager
def violations_as_symmetry_errors() -> Iterator[None]:
    """Treat a violation inside this block as a symmetry failure: the original state had none."""
    try:
        yield
    except ViolationFound:
        raise ReductionFailed(
            "symmetry", "an invariant holds in one state but is violated in a symmetric one"
        ) from None


def check_symmetry(space: StateSpace, state: Any, twins: Iterable[Any]) -> None:
    """Raise :class:`ReductionFailed` unless the ``twins`` are valid and have equal successors."""
    space.checks["symmetry"] += 1
    _check_same_successors(space, state, twins)


def check_normalization_is_sound(space: StateSpace, state: Any, tidy: Callable[[Any], Any]) -> None:
    """Check that each successor of ``state`` is equivalent to its ``Symmetry.tidy`` form."""
    for _, successor in space.steps(state):
        if (twin := tidy(successor)) != successor:
            try:
                _actions_by_successor(space, twin)
            except ViolationFound:  # the search reports it when it gets there
                continue
            try:
                _check_same_successors(space, twin, [successor])
            except ReductionFailed:
                raise ReductionFailed(
                    "symmetry", "data that `tidy` discards affects the successors"
                ) from None


def _check_same_successors(space: StateSpace, state: Any, twins: Iterable[Any]) -> None:
    expected = _actions_by_successor(space, state)
    for twin in dict.fromkeys(twins):
        with violations_as_symmetry_errors():
            space.ask([twin])
            actual = _actions_by_successor(space, twin)
        if expected.keys() != actual.keys():
            action = (expected | actual)[min(expected.keys() ^ actual.keys())]
            raise ReductionFailed(
                "symmetry", f"symmetric states have different successors when {action.sentence()}"
            )


def _actions_by_successor(space: StateSpace, state: Any) -> dict[int, Any]:
    steps = list(space.steps(state))
    fingerprints = space.fingerprints([successor for _, successor in steps])
    return dict(zip(fingerprints, (action for action, _ in steps), strict=True))


class PermutationHashLayout:
    """Layout of the lanes for ``count`` renamings, which take ``bits`` bits of an encoded state."""

    def __init__(self, count: int) -> None:
        self.count = count
        self.bits = 8 * PERMUTATION_HASH_BYTES * count
        self._unpack = Struct("<" + "Q2x" * count).unpack

    def pack(self, fingerprints: Iterable[int]) -> int:
        """Pack a part's fingerprints, one per renaming, into lanes."""
        return sum(
            each << 8 * PERMUTATION_HASH_BYTES * lane for lane, each in enumerate(fingerprints)
        )

    def smallest(self, states: Sequence[int], at: int = 0) -> list[int]:
        """Return the smallest lane of each state. Only lanes may be stored from bit ``at`` up."""
        if self.count == 1:
            return [state >> at & FINGERPRINT_MASK for state in states]
        size = self.bits // 8
        unpack = self._unpack
        return [min(unpack((state >> at).to_bytes(size, "little"))) for state in states]
