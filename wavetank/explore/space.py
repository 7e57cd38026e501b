"""What is searched: places, which of them follow on one, and what the invariants say there.

A *place* is a world together with what the monitors and ghosts have seen on the way to it, in
whatever form a space finds quickest. Two ways that come to the same place go on alike.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Literal

from attrs import evolve, frozen

from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.world import Action, Layer, Rule

ASKED = (Kind.ALWAYS, Kind.TRANSITION, Kind.HISTORY)
"""What is asked on the way. What must come true eventually is asked by ``liveness``."""


class Broken(Exception):
    """An invariant breaks. ``actions``: those that it still takes, where they are known."""

    def __init__(self, *actions: Action) -> None:
        super().__init__(*actions)
        self.actions = actions


class DoesNotApply(Exception):
    """A shortcut has failed its own check: the search begins again without ``what``."""

    def __init__(self, what: Literal["tables", "symmetry", "confluence"], why: str) -> None:
        super().__init__(what, why)
        self.what, self.why = what, why


@frozen
class Some:
    """The actions of the kind ``name`` whose ``fields`` have one of the given values, as texts.

    ``only``: of that kind only these are taken; else they are left out.
    """

    name: str
    fields: tuple[tuple[str, tuple[str, ...]], ...]
    only: bool = False

    def has(self, action: Action) -> bool:
        """Whether an action of this kind is among them."""
        return all(str(getattr(action, name)) in values for name, values in self.fields)

    def __str__(self) -> str:
        return " ".join((self.name, *(f"{name}={','.join(of)}" for name, of in self.fields)))


@frozen
class AtMost:
    """A bound that no configuration has: no step is made after which ``of(world) > most``."""

    name: str
    most: int
    of: Callable[[Any], int]


@frozen
class Question:
    """What a search is about.

    ``layer`` and ``config``: the world. ``invariants``: those that are asked. ``without``: names of
    actions that are left out; ``some``: of which kinds only some are taken. ``at_most``: further
    bounds. ``after``: what has happened before the search begins.
    """

    layer: Layer[Any]
    config: Any
    invariants: tuple[Invariant, ...]
    without: tuple[str, ...] = ()
    some: tuple[Some, ...] = ()
    at_most: tuple[AtMost, ...] = ()
    after: tuple[Action, ...] = ()

    @property
    def rules(self) -> tuple[Rule[Any], ...]:
        """The small steps that are made. Schedules are left out: they are made of these."""
        start = self.layer.start(self.config)
        return tuple(
            _narrowed(rule, [some for some in self.some if some.name == rule.name])
            for rule in self.layer.rules
            if isinstance(rule, Rule) and rule.name not in self.without and rule.allowed(start)
        )

    def of_kind(self, *kinds: Kind) -> tuple[Invariant, ...]:
        """The invariants of these kinds."""
        return tuple(inv for inv in self.invariants if inv.kind in kinds)


def _narrowed(rule: Rule[Any], choices: list[Some]) -> Rule[Any]:
    wanted = {True} if any(some.only for some in choices) else set()

    def why_not(world: Any, action: Action) -> str | None:
        is_taken = {some.only for some in choices if some.has(action)} == wanted
        return rule.guard(world, action) if is_taken else "it is left out"

    return evolve(rule, why_not=why_not) if choices else rule


class Space(ABC):
    """Places, which are hashable, and how they follow on one another.

    ``name``: how the way of searching is called. ``batch``: places that are expanded at a time, a
    few milliseconds' worth. ``taken``: names of the kinds of action that were made. ``remarks``:
    what a user should know. ``checks``: how often each shortcut was checked.
    """

    name: str
    batch: int

    def __init__(self) -> None:
        self.taken: set[str] = set()
        self.remarks: set[str] = set()
        self.checks = {"tables": 0, "symmetry": 0, "confluence": 0}

    @abstractmethod
    def first(self) -> Any:
        """The place where the search begins; raises :class:`Broken`."""

    @abstractmethod
    def steps(self, place: Any) -> Iterator[tuple[Action, Any]]:
        """Each action with the place after it; raises :class:`Broken` with one that breaks."""

    @abstractmethod
    def fingerprints(self, places: Sequence[Any]) -> list[int]:
        """64 bits of each, the same in every process; places that are merged have the same."""

    def after(self, places: Sequence[Any]) -> list[list[Any]]:
        """For each the places that are one step away; raises :class:`Broken`."""
        return [[then for _, then in self.steps(place)] for place in places]

    def ask(self, places: Sequence[Any]) -> None:  # noqa: B027 (most ask when a step is made)
        """Ask what is asked of places, once for each; raises :class:`Broken`."""

    def look_again(self, place: Any) -> None:  # noqa: B027
        """Check a place by other means, as some are on the way; raises :class:`DoesNotApply`."""

    def in_full(self, way: tuple[Action, ...]) -> tuple[Action, ...]:
        """The way to what is broken, with the steps that were passed over."""
        return way
