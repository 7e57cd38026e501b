"""What a row of a layer's table promises to those who drive it, asked of the first worlds.

Rules of this file: it says what is wrong, in words, and what would be right; whose row it is and
where it was written is known to ``additions.py``. ``tests/model/worlds/contract`` checks more.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Sequence
from functools import partial
from itertools import islice, product
from typing import Any

import attrs

from wavetank.model.digest import digest
from wavetank.model.domains import OpenDomain
from wavetank.model.world import Action, Layer, Observation, Row, Rule, Transition

TRIED = 16
"""Actions of a new row that are tried in one world."""

STEPS = 4
"""Worlds in which a new row is tried: the first, and those that its own actions lead to."""

COMPARED = 1000
"""Combinations of the domains' values that are held against what is enabled, at most."""


class Broken(Exception):
    """A promise is broken; the text says which, and what would be right."""


def hold_to_contract(
    layer: Layer[Any], row: Row[Any], tried: Callable[[str, Callable[[], Any]], Any]
) -> None:
    """Raises :class:`Broken` for the first promise that the row does not keep.

    The row has as many domains as its action has fields.
    ``tried(what, call)`` calls a function of the row's author, and tells what that raises.
    """
    _look_at(row)
    world = layer.start(layer.config())
    before: tuple[Any, ...] = ()
    for _ in range(STEPS):
        domains = tried("domains(world)", partial(_domains, row, world))
        _hold_domains(row, domains, before)
        enabled = tried("what is enabled", partial(_enabled, row, world))
        _hold_enabled(row, world, domains, enabled, tried)
        after = world
        for action in enabled:
            after = _stepped(layer, world, action, tried)
        if after is world:
            return
        world, before = after, domains


def _domains(row: Row[Any], world: Any) -> tuple[Any, ...]:
    return tuple(row.domains(world))


def _enabled(row: Row[Any], world: Any) -> list[Any]:
    return list(islice(row.enabled(world), TRIED))


def _value(value: Any) -> str:
    """The digest of a frozen value; raises ``TypeError`` for anything else."""
    hash(value)
    return digest(value)


def _look_at(row: Row[Any]) -> None:
    """What can be seen without a world."""
    if type(row.weight) is not int or row.weight < 0:
        raise Broken(f"weight must be a whole number from 0, not {row.weight!r}")
    if not isinstance(row.name, str) or not row.name:
        raise Broken(f"name must be a text, as traces write it, not {row.name!r}")


def _hold_domains(row: Row[Any], domains: tuple[Any, ...], before: tuple[Any, ...]) -> None:
    names = [each.name for each in attrs.fields(row.action)]  # type: ignore[arg-type]
    for name, values in zip(names, domains, strict=True):
        if not isinstance(values, Sequence) or isinstance(values, str):
            raise Broken(
                f"the domain of {name} must be a tuple or a range, so that a number stands for the "
                f"same value in every run, not of type {type(values).__name__}"
            )
    for name, old, new in zip(names, before, domains, strict=False):
        if tuple(new[: len(old)]) != tuple(old):
            raise Broken(
                f"the domain of {name} was {tuple(old)!r:.60} and is {tuple(new)!r:.60} a step "
                "later; a domain only grows, at its end, and why_not says what is not possible now"
            )


def _hold_enabled(
    row: Row[Any],
    world: Any,
    domains: tuple[Any, ...],
    enabled: list[Any],
    tried: Callable[[str, Callable[[], Any]], Any],
) -> None:
    """What is enabled are the values of the domains for which there is no reason against it."""
    for action in enabled:
        if type(action) is not row.action:
            raise Broken(f"candidates(world) lists {action!r:.60}, which is no {_name(row)}")
        tried(f"{action}, as a frozen value,", partial(_value, action))
        if not isinstance(action.sentence(), str):
            raise Broken(f"{_name(row)}.sentence() must return a text, not {action.sentence()!r}")
    if any(isinstance(values, OpenDomain) for values in domains):
        return
    possible = []
    for values in islice(product(*domains), COMPARED):
        action = row.action(*values)
        reason = tried(f"why_not(world, {action})", partial(row.why_not, world, action))
        if reason is None:
            possible.append(action)
        elif not isinstance(reason, str):
            raise Broken(
                f"why_not(world, {action}) returns {reason!r}; it returns None for what is "
                "possible, else the reason in words"
            )
    if possible[:TRIED] != enabled:
        missing = next((each for each in possible if each not in enabled), None)
        said = f"leaves out {missing}" if missing is not None else f"lists {enabled[-1]}"
        raise Broken(
            f"candidates(world) {said}; it lists what there is to act on, all of it, "
            "out of the domains and in their order"
        )


def _stepped(
    layer: Layer[Any], world: Any, action: Any, tried: Callable[[str, Callable[[], Any]], Any]
) -> Any:
    """The world after a step, which must be a step of the model."""
    what = f"step(world, {action})"
    was = tried("the world", partial(_value, world))
    ends = []
    for _ in range(2):
        after = world
        for moved in _moves(layer, world, action, tried, what):
            after = moved.world
        if type(after) is not type(world):
            raise Broken(
                f"{what} leads to a world of type {type(after).__name__}, not "
                f"{type(world).__name__}"
            )
        ends.append(tried(what, partial(_value, after)))
    if digest(world) != was:
        raise Broken(f"{what} changes the world that it is given; it returns another one")
    if ends[0] != ends[1]:
        raise Broken(f"{what} leads to another world when it is made again; it must be a function")
    return after


def _moves(
    layer: Layer[Any],
    world: Any,
    action: Any,
    tried: Callable[[str, Callable[[], Any]], Any],
    what: str,
) -> Iterator[Transition[Any]]:
    row = layer.rule_of(action)
    if isinstance(row, Rule):
        made = [tried(what, lambda: layer.step(world, action))]
    else:
        assert row is not None
        steps = tried(what, lambda: row.steps(world, action))
        small = tried(what, lambda: next(steps, None)) if isinstance(steps, Generator) else steps
        if not isinstance(steps, Generator) or not isinstance(small, Action | None):
            raise Broken(
                f"steps(world, {action}) must be a generator that yields actions, as in "
                f"`world = yield Tick(1)`; found {small!r:.60}"
            )
        made = tried(what, lambda: [done for _, done in layer.transitions(world, action)])
    for moved in made:
        if not isinstance(moved, Transition):
            raise Broken(f"step must return a Transition(world), not {type(moved).__name__}")
        seen = moved.observed
        if not isinstance(seen, tuple) or any(not isinstance(each, Observation) for each in seen):
            raise Broken(f"{what} observes {seen!r:.60}; it must be a tuple of Observation values")
        yield moved


def _name(row: Row[Any]) -> str:
    action: type[Action] = row.action
    return action.__name__
