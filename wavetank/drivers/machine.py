"""The rule machine: a layer as a Hypothesis ``RuleBasedStateMachine``.

One rule an action kind, each with a precondition. A case switches some kinds off (swarm); a step
draws a kind by its weight and one of its actions that are enabled now, in the order of the table.
Invariants are asked within the step; each raises its own
exception class, which carries the run, reduced by our own shrinker. It needs a second for what
Hypothesis's would work on for minutes, so ``TestCase`` leaves out Hypothesis's shrinking phase;
with settings of your own, ``unshrunk(settings(...))`` does the same. The calm phase runs at
teardown. With ``backend="wavetank"`` most cases begin where another has come to a rare situation.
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

from hypothesis import Phase, event, settings, target
from hypothesis import strategies as st
from hypothesis.control import current_build_context, currently_in_test_context
from hypothesis.stateful import RuleBasedStateMachine, precondition, rule, run_state_machine_as_test

from wavetank.drivers.corpus import actions_of, read_corpus, way_of, ways_in
from wavetank.drivers.entry_point import BACKEND, register
from wavetank.drivers.known_steps import KnownSteps
from wavetank.drivers.pool import Pool
from wavetank.drivers.random_walk import FRESH, RARE
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, InvariantViolation
from wavetank.model.same import once
from wavetank.model.world import Action, Layer, Row
from wavetank.runs.run import Run
from wavetank.runs.shrink import shrink

if TYPE_CHECKING:
    from wavetank.drivers.backend import TankProvider

register()  # also where Hypothesis loads no plugins


def violation_of(run: Run[Any]) -> InvariantViolation:
    """The exception of the run's first finding, with the run attached as its ``trace``."""
    finding = run.findings[0]
    return finding.invariant.violation(finding.evidence, run)


def unshrunk(wanted: settings) -> settings:
    """The settings without the phases in which Hypothesis shrinks and explains a failure."""
    left_out = (Phase.shrink, Phase.explain)
    phases = tuple(phase for phase in wanted.phases if phase not in left_out)
    return settings(wanted, phases=phases)


_last: list[tuple[Run[Any], Run[Any]]] = []
"""The last run that was reduced, and to what: Hypothesis makes a failing run twice."""


def _reduced(run: Run[Any]) -> Run[Any]:
    """The run as short as our shrinker makes it."""
    for before, after in _last:
        if before.checker is run.checker and before.actions == run.actions:
            return after
    after = shrink(run, canonical=True).run
    _last[:] = [(run, after)]
    return after


@once
def _start(layer: Layer[Any], config: Any, checker: Checker[Any]) -> Run[Any]:
    """Where every case begins."""
    return Run(layer, config, checker)


@once
def _known_steps(_test: object, _start: Run[Any]) -> KnownSteps:
    """They last for one test: before the next, somebody may have replaced a function."""
    return KnownSteps()


class LayerMachine(RuleBasedStateMachine):
    """Base of the machines; ``machine_for`` adds a layer and its rules."""

    layer: Layer[Any]
    layer_config: Any
    checker: Checker[Any]
    corpus: Path | None
    places: tuple[tuple[int, str], ...]
    on_run: staticmethod[[Run[Any]], None]

    def __init__(self) -> None:
        super().__init__()
        start = _start(self.layer, self.layer_config, self.checker)
        context = current_build_context() if currently_in_test_context() else None
        test = getattr(context, "wrapped_test", self)
        self.tank: Run[Any] = Run.resume(start)
        self.known = _known_steps(test, start)
        self.known.make_room()
        has_only_our_rules = "places" in vars(type(self))  # a subclass may add its own
        if has_only_our_rules and _can_select_rules(self, getattr(context, "data", None)):
            self._rules_strategy = _NextStep(self)  # type: ignore[assignment]
        self._possible = self.tank.readings.unreached
        self._is_enabled: dict[int, bool] = {}
        self._pool: Pool[Any] | None = None
        self._is_steered = currently_in_test_context() and settings().backend == BACKEND
        if self._is_steered and not self.tank.findings:
            self._begin()
        self._broken()

    def _begin(self) -> None:
        """The way to a situation is the first choice of the case, so Hypothesis can replay it."""
        from wavetank.drivers.backend import TankProvider

        data = current_build_context().data
        if isinstance(data.provider, TankProvider):
            self._offer_a_way(data.provider)
        way = []
        with suppress(zlib.error, ValueError):  # what Hypothesis makes up by itself is no way
            way = json.loads(zlib.decompress(data.draw(st.binary())))
        self.tank.follow(actions_of(self.layer, way))
        self.tank.inherited = len(self.tank.actions)

    def _offer_a_way(self, provider: TankProvider) -> None:
        self._pool, run, origin = provider.pools.get(type(self)), self.tank, ""
        if self._pool is None:
            self._pool = provider.pools[type(self)] = Pool(provider.random)
            known = {} if self.corpus is None else read_corpus(self.corpus, self.layer.name)
            for actions in ways_in(known, self.layer, self.layer_config):
                followed = self._pool.follow(Run.resume(self.tank), actions)
                if followed.findings:
                    run, origin = followed, "a counterexample of the corpus"
        elif provider.is_after_a_target():
            return
        elif self._pool.runs and provider.random.random() > FRESH:
            run, situation = self._pool.draw()
            origin = situation.name
        way = json.dumps(way_of(self.layer, run.actions))
        provider.begin_with((zlib.compress(way.encode()),), origin)

    def is_enabled(self, number: int) -> bool:
        """Whether one rule has an enabled action; asked once a state."""
        known = self._is_enabled.get(number)
        if known is None:
            known = self._is_enabled[number] = (
                next(self.layer.rules[number].enabled(self.tank.world), None) is not None
            )
        return known

    def act(self, row: Row[Any], action: Action) -> None:
        """Take one step; raises the exception of the invariant that it breaks."""
        self._is_enabled.clear()
        world, readings = self.tank.world, self.tank.readings
        self.known.take(self.tank, row, action)
        self._broken()
        if self._pool is not None and self.tank.readings.unreached is not readings.unreached:
            self._pool.keep_last(self.tank, world, readings)

    def _broken(self) -> None:
        if self.tank.findings:
            self.on_run(self.tank)
            raise violation_of(_reduced(self.tank))

    def teardown(self) -> None:
        """The calm after the storm, unless the storm has already broken something."""
        if self.tank.findings:
            return
        event(f"leads to: {len(self.tank.actions) // 10 * 10}+ steps")
        reached = [each for each in self._possible if each not in self.tank.readings.unreached]
        for situation in reached:
            event(f"comes to: {situation.name}")
        if self._is_steered and not current_build_context().data.frozen:
            target(len(reached), label="situations")
        self.tank.settle()
        self._broken()
        self.on_run(self.tank)


def _enabled_actions(row: Row[Any]) -> st.SearchStrategy[Action]:
    """Return a strategy for the actions of a row that are enabled in the machine's state."""
    return st.runner().flatmap(
        lambda machine: st.sampled_from(machine.known.enabled(row, machine.tank.world))
    )


def _can_select_rules(machine: LayerMachine, data: object) -> bool:
    """Return whether Hypothesis has the private attributes that :class:`_NextStep` uses.

    Without them the machine uses Hypothesis's own rule selection, which is slower.
    """
    return (
        hasattr(machine, "_rules_strategy")
        and hasattr(st.SearchStrategy, "do_draw")
        and all(hasattr(each, "function") for each in getattr(machine, "rules", (None,)))
        and all(hasattr(data, name) for name in ("draw", "draw_bytes", "draw_integer", "choice"))
    )


class _NextStep(st.SearchStrategy[Any]):
    """A rule with its action, by two draws: from a place on, the first kind that is enabled.

    Hypothesis's own way is to try rules until one fits, and then to ask all. Here few ever fit.
    """

    def __init__(self, machine: LayerMachine) -> None:
        super().__init__()
        self._machine, self._usual = machine, machine._rules_strategy
        self._rules = {each.function.__name__: each for each in machine.rules}
        self._on: list[tuple[int, str]] = []

    def do_draw(self, data: Any) -> Any:
        machine = self._machine
        rows = machine.layer.rules
        if not self._on:
            lots = data.draw_bytes(len(rows), len(rows))
            self._on = [
                (number, name)
                for number, name in machine.places
                if lots[number]
                < (128 if rows[number].fault or rows[number].weight <= RARE else 243)
            ] or list(machine.places)
        at = data.draw_integer(0, len(self._on) - 1)
        asked = set()
        for number, name in chain(islice(self._on, at, None), self._on, machine.places):
            if number in asked:
                continue
            asked.add(number)
            if enabled := machine.known.enabled(rows[number], machine.tank.world):
                return self._rules[name], {"action": data.choice(enabled)}
        return data.draw(self._usual)  # it says that nothing is enabled


def _name_of(row: Row[Any]) -> str:
    """That of its method, for which Hypothesis writes source code: ``continue`` would not do."""
    name = row.name.replace(".", "_")
    is_taken = (
        iskeyword(name) or hasattr(LayerMachine, name) or name in get_annotations(LayerMachine)
    )
    return f"{name}_" if is_taken else name


def _method(number: int, layer_rule: Row[Any]) -> Any:
    """The Hypothesis rule of one action kind."""

    def is_enabled(self: LayerMachine) -> bool:
        return self.is_enabled(number)

    def act(self: LayerMachine, action: Action) -> None:
        self.act(layer_rule, action)

    act.__name__ = act.__qualname__ = _name_of(layer_rule)
    return precondition(is_enabled)(rule(action=_enabled_actions(layer_rule))(act))


def machine_for(
    layer: Layer[Any],
    config: Any,
    invariants: Sequence[Invariant],
    *,
    corpus: str | Path | None = None,
    on_run: Callable[[Run[Any]], None] = lambda run: None,
) -> type[LayerMachine]:
    """The machine of a layer; its ``TestCase`` is an ordinary Hypothesis test.

    It has no rule for what the configuration does not allow. ``corpus``: the folder of
    ``wavetank hunt --corpus``, for our backend to draw from. ``on_run`` sees each run's end.
    """
    start = layer.start(config)
    rules = {
        _name_of(layer_rule): _method(number, layer_rule)
        for number, layer_rule in enumerate(layer.rules)
        if layer_rule.allowed(start)
    }
    places = [
        (number, name)
        for number, row in enumerate(layer.rules)
        if (name := _name_of(row)) in rules
        for _ in range(row.weight or 1)
    ]
    Random(0).shuffle(places)
    body = {
        "places": tuple(places),
        **rules,
        "layer": layer,
        "layer_config": config,
        "corpus": None if corpus is None else Path(corpus),
        "on_run": staticmethod(on_run),
        "checker": Checker.of(layer, invariants),
        "__doc__": f"The {layer.name} layer, driven by Hypothesis.",
    }
    machine: type[LayerMachine] = type(f"{layer.name.capitalize()}Machine", (LayerMachine,), body)
    machine.TestCase.settings = unshrunk(machine.TestCase.settings)
    return machine


def run_machine(machine: type[LayerMachine], wanted: settings | None = None) -> None:
    """Run a machine as a test would, outside pytest."""
    run_state_machine_as_test(machine, settings=wanted)
