"""Builds the machine from a model, a configuration and invariants, instead of from options."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from random import Random
from typing import Any, ClassVar, NoReturn

from attrs import evolve
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.control import current_build_context, currently_in_test_context
from hypothesis.stateful import run_state_machine_as_test

from wavetank.core.runs.run import Run
from wavetank.core.runs.shrink import shrink
from wavetank.core.support.deprecation import warn_deprecated
from wavetank.core.support.hypothesis_backend import register
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.interface import Action, Model, Row
from wavetank.model.keyword_aliases import keyword_aliases
from wavetank.search.walks.corpus import corpus_sequences, read_corpus
from wavetank.search.walks.pool import RunPool
from wavetank.stateful.base import ModelMachine
from wavetank.stateful.execution.execution import build_violation_error
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.options.setup import MachineSetup, setup_from_run

register()  # needed when Hypothesis's plugin loading is disabled


def _noop_on_run(run: Run[Any]) -> None:
    pass


@memoize_last_call
def _corpus_action_prefixes(start: Run[Any], folder: Path) -> list[tuple[Action, ...]]:
    """Return a corpus's counterexample if one still fails, and otherwise all its sequences."""
    sequences = corpus_sequences(read_corpus(folder, start.model.name), start.model, start.config)
    runs = [RunPool[Any](Random(0)).follow(Run.resume(start), each) for each in sequences]
    failing = [run for run in runs if run.findings]
    return [tuple(run.actions) for run in failing[:1] or (start, *runs)]


class AnyModelMachine(ModelMachine[Any]):
    """The base of the classes that :func:`machine_for` returns, with its arguments."""

    tested_model: ClassVar[Model[Any]]
    model_config: ClassVar[Any]
    checker: ClassVar[Checker[Any]]
    corpus: ClassVar[Path | None]
    on_run: staticmethod[[Run[Any]], None]

    default_rules = 20

    def __init__(self) -> None:
        super().__init__()
        if self.corpus is not None and currently_in_test_context() and not self._is_replay:
            openings = _corpus_action_prefixes(self._setup.start, self.corpus)
            self._opening = current_build_context().data.draw(st.sampled_from(openings))

    @classmethod
    def _new_setup(cls) -> MachineSetup:
        return setup_from_run(Run(cls.tested_model, cls.model_config, cls.checker))

    @classmethod
    def _has_assertions(cls) -> bool:
        return cls.on_run is not _noop_on_run or super()._has_assertions()

    def is_enabled(self, number: int) -> bool:
        """Return whether the model's rule ``number`` has an enabled action."""
        return self._any_enabled([self.tested_model.rules[number]])

    def act(self, row: Row[Any], action: Action) -> None:
        """Take one step. If it violates an invariant, raise that invariant's exception."""
        self._begin_script()
        self._advance(action)

    def __getattr__(self, name: str) -> Any:
        """Give each kind of action a method, as in ``state.time_out(action=TimeOut(1))``."""
        for row in type(self).tested_model.rules:
            if row.name.replace(".", "_") == name.removesuffix("_"):
                return partial(self.act, row)
        raise AttributeError(f"{type(self).__name__!r} object has no attribute {name!r}")

    def _after_recovery(self, finished: Run[Any]) -> None:
        if not self._is_replay:
            self.on_run(finished)

    def _report_failure(self, found: MachineFailure) -> NoReturn:
        self.on_run(found.run)
        super()._report_failure(found)

    def _shrink(self, found: MachineFailure) -> MachineFailure:
        """Without the user's code the run is only actions, and is shrunk and saved as a hunt's."""
        if self._definitions.rules or self._definitions.invariants or not found.is_built_in:
            return super()._shrink(found)
        return evolve(found, error=build_violation_error(shrink(found.run, canonical=True).run))


@keyword_aliases(layer="model")
def machine_for(
    model: Model[Any],
    config: Any,
    invariants: Sequence[Invariant],
    *,
    corpus: str | Path | None = None,
    on_run: Callable[[Run[Any]], None] = _noop_on_run,
) -> type[AnyModelMachine]:
    """Return a ``ModelMachine`` for any model; its ``TestCase`` is an ordinary Hypothesis test.

    ``corpus`` is a directory written by ``wavetank hunt --corpus``, with whose sequences runs
    begin. ``on_run`` is called with each finished run.
    """
    body = {
        "model": model.name,
        "tested_model": model,
        "model_config": config,
        "checker": Checker.of(model, invariants),
        "corpus": None if corpus is None else Path(corpus),
        "on_run": staticmethod(on_run),
        "__doc__": f"The {model.name} model, driven by Hypothesis.",
    }
    return type(f"{model.name.capitalize()}Machine", (AnyModelMachine,), body)


def run_machine(
    machine: type[ModelMachine[Any]], wanted: settings | None = None, *, settings: Any = None
) -> None:
    """Run a state machine as a test, outside pytest. ``settings`` is a deprecated ``wanted``."""
    if settings is not None:
        warn_deprecated("run_machine(settings)", "wanted")
    run_state_machine_as_test(machine, settings=wanted or settings)
