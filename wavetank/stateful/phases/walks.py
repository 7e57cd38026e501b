"""The random walks of a hunt, for a machine of ``raft`` or ``etcd``.

A walk continues from the rare states that it has reached, which Hypothesis's independent test cases
cannot do. It makes no draw, so it changes no stored example. Its seed is fixed unless the user
gives one, so a failure recurs although the example database does not have it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any

from hypothesis import core, settings

from wavetank.core.defects.bank import defect_named
from wavetank.core.models import config_sampler_of, variants_of
from wavetank.core.runs.run import Run
from wavetank.core.runs.shrink import shrink
from wavetank.core.runs.step_failures import small_steps_checked
from wavetank.core.support.failure_listener import announce_interrupt
from wavetank.core.traces.record import build_trace
from wavetank.engine.progress import show_progress
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import InvariantViolation, Kind, is_user_declared
from wavetank.invariants.plurals import format_count
from wavetank.report.explanation.failures import explain_trace
from wavetank.search.walks.multi_config_walk import MultiConfigWalk, strategy_mix_of
from wavetank.stateful.execution.execution import build_violation_error
from wavetank.stateful.execution.script_replay import rerun_script
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript
from wavetank.stateful.options.other_configs import (
    has_users_invariants,
    hunt_steps_of,
    may_use_other_configs,
    with_faults_of,
)
from wavetank.stateful.options.setup import start_run
from wavetank.stateful.options.shadowed import read_option
from wavetank.stateful.phases.shipped_traces import is_consensus_test, replaced_stepping_rule
from wavetank.stateful.phases.shrinking import ShrinkSession
from wavetank.stateful.statistics import count_walk, totals_of

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

USERS_SHARE = 0.25
"""The share of the steps for the user's invariants, if the built-in ones have their own walk."""


def has_walks(machine: type[ModelMachine[Any]]) -> bool:
    """Return whether the test of a class has this phase."""
    return is_consensus_test(machine) and not replaced_stepping_rule(machine)


def built_in_violation_in_walk(
    machine: ModelMachine[Any], wanted: settings
) -> InvariantViolation | None:
    """Check the built-in invariants in all configurations. Return a violation, with its trace.

    The user's code may assume the machine's own configuration. It does not run here, and the trace
    replays without it.
    """
    invariants = machine._wavetank.setup.start.checker.invariants
    if not _has_built_in_walk(machine):
        return None
    model = machine._wavetank.run.model
    checker = Checker.of(model, (each for each in invariants if not is_user_declared(each)))
    share = 1 - USERS_SHARE if has_users_invariants(machine) else 1
    steps = share * hunt_steps_of(type(machine), wanted)
    walk = _walk(machine, checker, partial(Run, model, checker=checker), varies=True)
    for run in _limited(machine, walk, steps, "the built-in invariants"):
        if run.findings:
            return _shrunk_violation(machine, run)
    return None


def failure_in_walk(machine: ModelMachine[Any], wanted: settings) -> MachineFailure | None:
    """Check all invariants in the machine's configuration, or with ``vary_config`` in all."""
    steps: float = hunt_steps_of(type(machine), wanted)
    if _has_built_in_walk(machine):
        steps *= USERS_SHARE if has_users_invariants(machine) else 0
    setup = machine._wavetank.setup
    begin = partial(start_run, type(machine), setup.start.checker)
    varies = bool(read_option(type(machine), "vary_config"))
    walk = _walk(machine, setup.start.checker, begin, varies=varies)
    has_own_checks = bool(machine._wavetank.definitions.invariants)
    only_own_checks = ShrinkSession(setup.unchecked)
    for run in _limited(machine, walk, steps, "all invariants"):
        start = machine._wavetank_test.setup_for(run.config).start
        actions = tuple(run.actions[len(start.actions) :])
        script = MachineScript(actions, ends=bool(run.findings), start=run.config)
        fails = run.findings or (has_own_checks and rerun_script(machine, script, only_own_checks))
        if fails and (failure := rerun_script(machine, script)):
            return failure
    return None


def _has_built_in_walk(machine: ModelMachine[Any]) -> bool:
    """Return whether the built-in invariants meet configurations that the user's do not."""
    invariants = machine._wavetank.setup.start.checker.invariants
    return (
        may_use_other_configs(type(machine))
        and not read_option(type(machine), "vary_config")
        and any(e.kind is not Kind.SOMETIMES and not is_user_declared(e) for e in invariants)
    )


def _seed_of(machine: ModelMachine[Any]) -> Any:
    """Return the seed of ``@seed`` or ``--hypothesis-seed``, or else 0."""
    return getattr(machine, "_hypothesis_internal_use_seed", core.global_force_seed) or 0


def _walk(
    machine: ModelMachine[Any],
    checker: Checker[Any],
    begin: Callable[[Any], Run[Any]],
    *,
    varies: bool,
) -> MultiConfigWalk[Any]:
    start = machine._wavetank.setup.start
    random = Random(_seed_of(machine))
    sampler = config_sampler_of(machine.model)
    if not varies or sampler is None:
        return MultiConfigWalk(checker, [start.config], random, begin=begin)
    restrict = partial(with_faults_of, type(machine), start)
    configs = [start.config, *map(restrict, variants_of(machine.model).values())]
    return MultiConfigWalk(checker, configs, random, lambda r: restrict(sampler(r)), begin=begin)


def _limited(
    machine: ModelMachine[Any], walk: MultiConfigWalk[Any], steps: float, checked: str
) -> Iterator[Run[Any]]:
    """Yield runs for so many small steps, some with a recovery phase. Add them to the summary."""
    setup = machine._wavetank.setup
    recovery_share = strategy_mix_of(setup.start.model).recovery_share
    runs = iter(walk)
    configs = set()
    taken = recovery_steps = 0
    while taken < steps:
        show_progress(partial("random walk: {:,} of {:,.0f} steps".format, taken, steps))
        before = small_steps_checked()
        run = next(runs)
        if not run.findings and run.recovery is None and recovery_steps <= recovery_share * taken:
            walked = small_steps_checked()
            run.settle()
            recovery_steps += small_steps_checked() - walked
        taken += max(small_steps_checked() - before, 1)
        configs.add(run.config)
        count_walk(type(machine), setup, run)
        yield run
    if taken:
        extent = f"{taken:,} small steps in {format_count(len(configs), 'configuration')}"
        note = f"random walk for {checked}: {extent}, seed {_seed_of(machine)}"
        totals_of(type(machine), setup).notes += (note,)


def _shrunk_violation(machine: ModelMachine[Any], run: Run[Any]) -> InvariantViolation:
    shrunk = shrink(run, canonical=True)
    if shrunk.interrupted:
        announce_interrupt()
    defect = None if machine.defect is None else defect_named(machine.defect)
    error = build_violation_error(shrunk.run)
    trace = build_trace(shrunk.run, defect, "random walk", None)
    vars(error)["wavetank_trace"] = explain_trace(trace)
    return error
