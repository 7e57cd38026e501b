"""Stateful Hypothesis driver: a model as a ``RuleBasedStateMachine``.

Each kind of action becomes a Hypothesis rule with a precondition. Each test case disables some
kinds (swarm testing). A step draws a kind by weight, then one of its enabled actions, listed in
domain order. Invariants are checked within the step, and the recovery phase runs at teardown.

Each invariant raises its own exception class, which carries the run as minimized by wavetank's
shrinker. That takes a second where Hypothesis's shrinker takes minutes, so ``TestCase`` omits
Hypothesis's shrink phase; :func:`without_shrinking` does the same for your own settings. With
``backend="wavetank"``, most cases resume where an earlier one reached a rare coverage target.
"""

from __future__ import annotations

import json
import zlib
from collections.abc import Callable, Sequence
from contextlib import suppress
from inspect import get_annotations
from itertools import chain, islice
from keyword import iskeyword
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any

from hypothesis import event, settings, target
from hypothesis import strategies as st
from hypothesis.control import current_build_context, currently_in_test_context
from hypothesis.stateful import precondition, rule, run_state_machine_as_test

from wavetank.compat.imports import warn_deprecated
from wavetank.drivers.corpus import decode_actions, encode_actions, read_corpus, sequences_for
from wavetank.drivers.entry_point import BACKEND, register
from wavetank.drivers.machine_shrinking import without_shrinking as without_shrinking
from wavetank.drivers.pool import RunPool
from wavetank.drivers.random_walk import FRESH_START_SHARE, MAX_RARE_WEIGHT
from wavetank.drivers.scripted_machine import ScriptedMachine
from wavetank.drivers.scripted_machine import violation_of as violation_of
from wavetank.drivers.step_cache import StepCache
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant
from wavetank.model.keyword_aliases import keyword_aliases
from wavetank.model.same import once
from wavetank.model.world import Action, Model, Row
from wavetank.runs.run import Run
from wavetank.runs.shrink import shrink

if TYPE_CHECKING:
    from wavetank.drivers.backend import CoverageGuidedProvider

register()  # needed when Hypothesis's plugin loading is disabled


_last_shrunk: list[tuple[Run[Any], Run[Any]]] = []
"""The last run that was shrunk, and the result. Hypothesis executes a failing case twice."""


def _shrink_cached(run: Run[Any]) -> Run[Any]:
    """Return the run minimized by wavetank's shrinker, reusing the last result if possible."""
    for before, after in _last_shrunk:
        if before.checker is run.checker and before.actions == run.actions:
            return after
    after = shrink(run, canonical=True).run
    _last_shrunk[:] = [(run, after)]
    return after


@once
def _initial_run(layer: Model[Any], config: Any, checker: Checker[Any]) -> Run[Any]:
    """Return the initial run that all test cases share."""
    return Run(layer, config, checker)


@once
def _step_cache_for(_test: object, _start: Run[Any]) -> StepCache:
    """Return the step cache for one test. A function may be patched before the next test."""
    return StepCache()


class HuntMachine(ScriptedMachine[Any]):
    """Base class of the state machines; :func:`machine_for` adds a model and its rules."""

    layer: Model[Any]
    layer_config: Any
    checker: Checker[Any]
    corpus: Path | None
    places: tuple[tuple[int, str], ...]
    on_run: staticmethod[[Run[Any]], None]

    def __init__(self) -> None:
        super().__init__()
        start = _initial_run(self.layer, self.layer_config, self.checker)
        context = current_build_context() if currently_in_test_context() else None
        test = getattr(context, "wrapped_test", self)
        self._start_from(start, _step_cache_for(test, start))
        if not self._definitions.rules and _can_select_rules(self, getattr(context, "data", None)):
            self._rules_strategy = _NextStepStrategy(self)  # type: ignore[assignment]
        self._possible = self.tank.readings.unreached
        self._is_enabled: dict[int, bool] = {}
        self._pool: RunPool[Any] | None = None
        self._is_steered = hasattr(context, "data") and settings().backend == BACKEND
        if self._is_steered and not self.tank.findings and not self._is_replay:
            self._begin()
        self._broken()

    @classmethod
    def _has_own_code(cls) -> bool:
        return bool(cls._definitions.rules or cls._definitions.invariants)

    def _begin(self) -> None:
        """Draw a path to a coverage target as the first choice, so Hypothesis can replay it."""
        from wavetank.drivers.backend import CoverageGuidedProvider

        data = current_build_context().data
        if isinstance(provider := getattr(data, "provider", None), CoverageGuidedProvider):
            self._offer_a_way(provider)
        path = []
        with suppress(zlib.error, ValueError):  # bytes that Hypothesis generates encode no path
            path = json.loads(zlib.decompress(data.draw(st.binary())))
        self.tank.follow(decode_actions(self.layer, path))
        self.tank.inherit(len(self.tank.actions))

    def _offer_a_way(self, provider: CoverageGuidedProvider) -> None:
        self._pool, run, origin = provider.pools.get(type(self)), self.tank, ""
        if self._pool is None:
            self._pool = provider.pools[type(self)] = RunPool(provider.random)
            corpus = {} if self.corpus is None else read_corpus(self.corpus, self.layer.name)
            for actions in sequences_for(corpus, self.layer, self.layer_config):
                followed = self._pool.follow(Run.resume(self.tank), actions)
                if followed.findings:
                    run, origin = followed, "a counterexample of the corpus"
        elif provider.is_after_a_target():
            return
        elif self._pool.runs and provider.random.random() > FRESH_START_SHARE:
            run, coverage_target = self._pool.draw()
            origin = coverage_target.name
        path = json.dumps(encode_actions(self.layer, run.actions))
        provider.begin_with((zlib.compress(path.encode()),), origin)

    def is_enabled(self, number: int) -> bool:
        """Return whether rule ``number`` has an enabled action. Cached per state."""
        known = self._is_enabled.get(number)
        if known is None:
            known = self._is_enabled[number] = (
                next(self.layer.rules[number].enabled(self.tank.world), None) is not None
            )
        return known

    def act(self, row: Row[Any], action: Action) -> None:
        """Take one step. If it violates an invariant, raise that invariant's exception."""
        self._is_enabled.clear()
        world, readings = self.tank.world, self.tank.readings
        if self._has_own_code():
            self._advance(action)
        else:
            self.known.take(self.tank, row, action)
        self._broken()
        if self._pool is not None and self.tank.readings.unreached is not readings.unreached:
            self._pool.keep_last(self.tank, world, readings)

    def _broken(self) -> None:
        if self.tank.findings:
            self.on_run(self.tank)
            if self._has_own_code():
                self._raise_findings()
            raise violation_of(_shrink_cached(self.tank))

    def teardown(self) -> None:
        """Run the recovery phase, unless an invariant is already violated."""
        if self.tank.findings or self._has_failed:
            return
        event(f"run length: {len(self.tank.actions) // 10 * 10}+ steps")
        reached = [each for each in self._possible if each not in self.tank.readings.unreached]
        for coverage_target in reached:
            event(f"reaches: {coverage_target.name}")
        if self._is_steered and not getattr(current_build_context().data, "frozen", True):
            target(len(reached), label="situations")
        self.tank.settle()
        self._broken()
        self.on_run(self.tank)


def _enabled_actions(row: Row[Any]) -> st.SearchStrategy[Action]:
    """Return a strategy for the actions of a row that are enabled in the machine's state."""
    return st.runner().flatmap(
        lambda machine: st.sampled_from(machine.known.enabled(row, machine.tank.world))
    )


def _can_select_rules(machine: HuntMachine, data: object) -> bool:
    """Return whether Hypothesis has the private attributes that :class:`_NextStepStrategy` uses.

    Without them the machine uses Hypothesis's own rule selection, which is slower.
    """
    return (
        hasattr(machine, "_rules_strategy")
        and hasattr(st.SearchStrategy, "do_draw")
        and all(hasattr(each, "function") for each in getattr(machine, "rules", (None,)))
        and all(hasattr(data, name) for name in ("draw", "draw_bytes", "draw_integer", "choice"))
    )


class _NextStepStrategy(st.SearchStrategy[Any]):
    """A strategy for a rule and an action in two draws: the first enabled kind from a random slot.

    Hypothesis's own strategy samples rules until one is enabled, and then falls back to checking
    all of them. That is slow here, because few rules are enabled at a time.
    """

    def __init__(self, machine: HuntMachine) -> None:
        super().__init__()
        self._machine, self._usual = machine, machine._rules_strategy
        self._rules = {each.function.__name__: each for each in machine.rules}
        self._on: list[tuple[int, str]] = []

    def do_draw(self, data: Any) -> Any:
        machine = self._machine
        rows = machine.layer.rules
        if not self._on:
            swarm_bytes = data.draw_bytes(len(rows), len(rows))
            self._on = [
                (number, name)
                for number, name in machine.places
                if swarm_bytes[number]
                < (128 if rows[number].fault or rows[number].weight <= MAX_RARE_WEIGHT else 243)
            ] or list(machine.places)
        offset = data.draw_integer(0, len(self._on) - 1)
        checked = set()
        for number, name in chain(islice(self._on, offset, None), self._on, machine.places):
            if number in checked:
                continue
            checked.add(number)
            if enabled := machine.known.enabled(rows[number], machine.tank.world):
                return self._rules[name], {"action": data.choice(enabled)}
        return data.draw(self._usual)  # raises Hypothesis's error for "no rule is enabled"


def _method_name(row: Row[Any]) -> str:
    """Return a valid method name for the rule. Hypothesis prints it as code, so no ``continue``."""
    name = row.name.replace(".", "_")
    is_taken = iskeyword(name) or hasattr(HuntMachine, name) or name in get_annotations(HuntMachine)
    return f"{name}_" if is_taken else name


def _build_hypothesis_rule(number: int, layer_rule: Row[Any]) -> Any:
    """Return the Hypothesis rule for one kind of action."""

    def is_enabled(self: HuntMachine) -> bool:
        return self.is_enabled(number)

    def act(self: HuntMachine, action: Action) -> None:
        self.act(layer_rule, action)

    act.__name__ = act.__qualname__ = _method_name(layer_rule)
    return precondition(is_enabled)(rule(action=_enabled_actions(layer_rule))(act))


@keyword_aliases(layer="model")
def machine_for(
    model: Model[Any],
    config: Any,
    invariants: Sequence[Invariant],
    *,
    corpus: str | Path | None = None,
    on_run: Callable[[Run[Any]], None] = lambda run: None,
) -> type[HuntMachine]:
    """Return the state machine class for a model; its ``TestCase`` is an ordinary Hypothesis test.

    Kinds of action that the configuration does not allow get no rule. ``corpus`` is a directory
    written by ``wavetank hunt --corpus``, from which the wavetank backend draws. ``on_run`` is
    called with each finished run.
    """
    start = model.start(config)
    rules = {
        _method_name(layer_rule): _build_hypothesis_rule(number, layer_rule)
        for number, layer_rule in enumerate(model.rules)
        if layer_rule.allowed(start)
    }
    places = [
        (number, name)
        for number, row in enumerate(model.rules)
        if (name := _method_name(row)) in rules
        for _ in range(row.weight or 1)
    ]
    Random(0).shuffle(places)
    body = {
        "places": tuple(places),
        **rules,
        "layer": model,
        "layer_config": config,
        "corpus": None if corpus is None else Path(corpus),
        "on_run": staticmethod(on_run),
        "checker": Checker.of(model, invariants),
        "__doc__": f"The {model.name} model, driven by Hypothesis.",
    }
    machine: type[HuntMachine] = type(f"{model.name.capitalize()}Machine", (HuntMachine,), body)
    return machine


def run_machine(
    machine: type[HuntMachine], wanted: settings | None = None, *, settings: Any = None
) -> None:
    """Run a state machine as a test, outside pytest. ``settings`` is a deprecated ``wanted``."""
    if settings is not None:
        warn_deprecated("run_machine(settings)", "wanted")
    run_state_machine_as_test(machine, settings=wanted or settings)
