"""Checks that a rule or schedule satisfies the contract that drivers rely on.

The checks run on the first few states of a model. Each error says what is wrong and what is
expected; the caller adds the rule's name and source location. ``tests/model/worlds/contract``
checks more.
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
"""Maximum number of a new rule's actions that are tried in one state."""

STEPS = 4
"""Number of states in which a new rule is tried: the initial one, then those its actions reach."""

COMPARED = 1000
"""Maximum number of domain value combinations that are compared with the enabled actions."""


class Broken(Exception):
    """A violation of the rule contract. The message says what is wrong and what is expected."""


def hold_to_contract(
    layer: Layer[Any], row: Row[Any], tried: Callable[[str, Callable[[], Any]], Any]
) -> None:
    """Raise :class:`Broken` for the first contract violation by ``row``.

    The row must have one domain per field of its action. ``tried(what, call)`` calls one of the
    row's functions and reports any exception that it raises.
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
    """Return the digest of a frozen value; raise ``TypeError`` for any other value."""
    hash(value)
    return digest(value)


def _look_at(row: Row[Any]) -> None:
    """Check the row's weight and name, which need no state."""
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
    call_user_code: Callable[[str, Callable[[], Any]], Any],
) -> None:
    """Check that the enabled actions are exactly the domain values that ``why_not`` accepts."""
    for action in enabled:
        if type(action) is not row.action:
            raise Broken(f"candidates(world) lists {action!r:.60}, which is no {_name(row)}")
        call_user_code(f"{action}, as a frozen value,", partial(_value, action))
        if not isinstance(action.sentence(), str):
            raise Broken(f"{_name(row)}.sentence() must return a text, not {action.sentence()!r}")
    if any(isinstance(values, OpenDomain) for values in domains):
        return
    possible = []
    for values in islice(product(*domains), COMPARED):
        action = row.action(*values)
        reason = call_user_code(f"why_not(world, {action})", partial(row.why_not, world, action))
        if reason is None:
            possible.append(action)
        elif not isinstance(reason, str):
            raise Broken(
                f"why_not(world, {action}) returns {reason!r}; it returns None for what is "
                "possible, else the reason in words"
            )
    if possible[:TRIED] != enabled:
        missing = next((each for each in possible if each not in enabled), None)
        problem = f"leaves out {missing}" if missing is not None else f"lists {enabled[-1]}"
        raise Broken(
            f"candidates(world) {problem}; it lists what there is to act on, all of it, "
            "out of the domains and in their order"
        )


def _stepped(
    layer: Layer[Any],
    world: Any,
    action: Any,
    call_user_code: Callable[[str, Callable[[], Any]], Any],
) -> Any:
    """Return the state after ``action``, checking that the step is pure and deterministic."""
    what = f"step(world, {action})"
    digest_before = call_user_code("the world", partial(_value, world))
    digests = []
    for _ in range(2):
        after = world
        for transition in _moves(layer, world, action, call_user_code, what):
            after = transition.world
        if type(after) is not type(world):
            raise Broken(
                f"{what} leads to a world of type {type(after).__name__}, not "
                f"{type(world).__name__}"
            )
        digests.append(call_user_code(what, partial(_value, after)))
    if digest(world) != digest_before:
        raise Broken(f"{what} changes the world that it is given; it returns another one")
    if digests[0] != digests[1]:
        raise Broken(f"{what} leads to another world when it is made again; it must be a function")
    return after


def _moves(
    layer: Layer[Any],
    world: Any,
    action: Any,
    call_user_code: Callable[[str, Callable[[], Any]], Any],
    what: str,
) -> Iterator[Transition[Any]]:
    row = layer.rule_of(action)
    if isinstance(row, Rule):
        transitions = [call_user_code(what, lambda: layer.step(world, action))]
    else:
        assert row is not None
        steps = call_user_code(what, lambda: row.steps(world, action))
        small = (
            call_user_code(what, lambda: next(steps, None))
            if isinstance(steps, Generator)
            else steps
        )
        if not isinstance(steps, Generator) or not isinstance(small, Action | None):
            raise Broken(
                f"steps(world, {action}) must be a generator that yields actions, as in "
                f"`world = yield Tick(1)`; found {small!r:.60}"
            )
        transitions = call_user_code(
            what, lambda: [done for _, done in layer.transitions(world, action)]
        )
    for transition in transitions:
        if not isinstance(transition, Transition):
            raise Broken(f"step must return a Transition(world), not {type(transition).__name__}")
        observed = transition.observed
        if not isinstance(observed, tuple) or any(
            not isinstance(each, Observation) for each in observed
        ):
            raise Broken(
                f"{what} observes {observed!r:.60}; it must be a tuple of Observation values"
            )
        yield transition


def _name(row: Row[Any]) -> str:
    action: type[Action] = row.action
    return action.__name__
