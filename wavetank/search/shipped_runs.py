"""The steps of the shipped traces of ``raft`` and ``etcd``, as test cases for a user's invariants.

Each trace reaches a state that random runs seldom do, such as that of figure 8 in the Raft paper.
Only its steps are used: the configuration is the user's, and the trace's bug is not injected.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from typing import Any

from wavetank.core.errors import BadInput
from wavetank.core.files.bundled_files import catalogue_traces
from wavetank.core.runs.run import Run, describe_unknown_value
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants.checker import Checker
from wavetank.model.interface import Action
from wavetank.model.values import frozen

TRACE_MODELS = {"raft": ("raft",), "etcd": ("etcd", "raft")}
"""For each model, those whose traces it can play."""

RECOVERY_ROUNDS = 3
"""The fair rounds after a trace. It ends where its bug shows, often before the consequences."""


@frozen
class ShippedCoverage:
    """How many of the ``total`` traces were ``played``, and how many of those ``whole``."""

    total: int
    played: int
    whole: int


def shipped_trace_count(model: str) -> int:
    """Return the number of traces that a model can play."""
    return sum(len(_steps_of_traces(name)) for name in TRACE_MODELS[model])


def shipped_runs(start: Run[Any]) -> Iterator[tuple[tuple[Action, ...], bool]]:
    """Yield the steps of each trace that are possible after ``start``, and whether all were.

    A short recovery follows them.
    """
    model = start.model
    unchecked = Run(model, start.config, Checker.of(model, ()))
    unchecked.follow(start.actions)
    for name in TRACE_MODELS[model.name]:
        for steps in _steps_of_traces(name):
            run = Run.resume(unchecked)
            run.follow(each for each in steps if _could_be_drawn(run, each))
            is_whole = len(run.actions) - run.inherited == len(steps)
            for _ in range(RECOVERY_ROUNDS):
                if not run.findings:
                    run.follow(model.recovery(run.state))
            yield tuple(run.actions[run.inherited :]), is_whole


def _could_be_drawn(run: Run[Any], action: Action) -> bool:
    # A guard may accept a member or a key that this configuration does not have.
    has_rule = run.model.rule_of(action) is not None
    return has_rule and describe_unknown_value(run.model, run.state, action) is None


@cache
def _steps_of_traces(model: str) -> tuple[tuple[Action, ...], ...]:
    found = []
    for path in catalogue_traces(model):
        with suppress(BadInput):  # a user's own trace in a clone may need an extension
            found.append(read_trace(path).actions)
    return tuple(dict.fromkeys(found))
