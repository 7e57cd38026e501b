"""The random walks of a hunt, for a machine of ``raft`` or ``etcd``.

A walk continues from the rare states that it has reached, which Hypothesis's independent test cases
cannot do. Its seed is fixed unless the user gives one.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import filterfalse
from random import Random
from typing import TYPE_CHECKING, Any

from hypothesis import settings

from wavetank.core.defects.bank import defect_named
from wavetank.core.models import config_sampler_of, variants_of
from wavetank.core.output.brief import with_brief
from wavetank.core.output.failure_listener import announce_interrupt
from wavetank.core.runs.run import Run
from wavetank.core.runs.shrink import shrink
from wavetank.core.runs.step_failures import small_steps_checked
from wavetank.core.traces.codec import from_json_data, to_json_data
from wavetank.core.traces.record import build_trace
from wavetank.engine.turns import Played, Search
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import InvariantViolation, Kind, is_user_declared
from wavetank.invariants.plurals import format_count
from wavetank.model.interface import Action
from wavetank.report.explanation.failures import explain_trace
from wavetank.search.walks.corpus import decode_actions, encode_actions
from wavetank.search.walks.multi_config_walk import MultiConfigWalk, strategy_mix_of
from wavetank.stateful.calls.failure_kinds import InvalidScript
from wavetank.stateful.context.case_failures import CaseFailure, SearchFailure
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.direct_calls import simplest_initializers
from wavetank.stateful.execution.execution import build_violation_error
from wavetank.stateful.execution.script_replay import new_replay_machine, run_script_on_new_machine
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript
from wavetank.stateful.execution.shared_steps import SharedSteps
from wavetank.stateful.options.other_configs import (
    has_users_invariants,
    hunt_steps_of,
    may_use_other_configs,
    with_faults_of,
)
from wavetank.stateful.searches.shipped_traces import is_consensus_test, replaced_stepping_rule
from wavetank.stateful.searches.stated_length import Runs, whole_search, work_of

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

USERS_SHARE = 0.25
"""The share of the steps for the user's invariants, if the built-in ones have their own walk."""

BUILT_IN_WALK_SHARE = 8
"""The engine's share for the built-in invariants' walk, whose runs are the cheapest."""

_TITLE = "random walk"


def built_in_walk_searches(test: MachineTest, wanted: settings) -> list[Search[SearchFailure]]:
    """Check the built-in invariants in all configurations. A violation already has its trace.

    The user's code may assume the machine's own configuration. It does not run here, and the trace
    replays without it.
    """
    if not _has_built_in_walk(test):
        return []
    machine = test.new_template()
    checker = _built_in_checker(test)
    share = 1 - USERS_SHARE if has_users_invariants(machine) else 1
    steps = share * hunt_steps_of(test.options, wanted)
    begin = partial(Run, test.setup().start.model, checker=checker)
    walk = _walk(test, checker, begin, varies=True)

    def runs() -> Runs:
        for run in _limited(test, walk, steps, "the built-in invariants"):
            failure = None
            if run.findings:
                case = {"config": to_json_data(run.config), "run": encode_run(run, 0)}
                failure = SearchFailure(shrunk_violation(test, run), case)
            yield Played(failure, work_of(run))

    return [whole_search(_TITLE, runs(), BUILT_IN_WALK_SHARE)]


def repeat_built_in_walk(test: MachineTest, case: Any) -> SearchFailure | None:
    """Play one stored run of the walk for the built-in invariants."""
    if not _has_built_in_walk(test):
        return None
    start = Run(test.setup().start.model, _config_of(test, case), _built_in_checker(test))
    run = continue_run(start, case["run"])
    return SearchFailure(shrunk_violation(test, run), case) if run.findings else None


def walk_searches(test: MachineTest, wanted: settings) -> list[Search[SearchFailure]]:
    """Check all invariants in the machine's configuration, or with ``vary_config`` in all."""
    if not _has_walks(test):
        return []
    machine = test.new_template()
    steps: float = hunt_steps_of(test.options, wanted)
    if _has_built_in_walk(test):
        steps *= USERS_SHARE if has_users_invariants(machine) else 0
    instances = _Instances(machine)
    checker = test.setup().start.checker
    walk = _walk(test, checker, instances.begin, varies=bool(test.options.vary_config))

    def runs() -> Runs:
        for run in _limited(test, walk, steps, "all invariants"):
            yield Played(instances.failure_in(run), work_of(run))
        for reason, count in instances.unchecked.items():
            note = f"not checked: {format_count(count, 'run')} of that walk, because {reason}"
            test.totals.add_notes([note])

    return [whole_search(_TITLE, runs())]


def repeat_walk(test: MachineTest, case: Any) -> SearchFailure | None:
    """Play one stored run of the walk for all invariants."""
    if not _has_walks(test):
        return None
    instances = _Instances(test.new_template())
    start = instances.begin(_config_of(test, case))
    return instances.failure_in(continue_run(start, case["run"]))


def encode_run(run: Run[Any], first: int) -> dict[str, Any]:
    """Return what a run has done after its ``first`` actions, as JSON data."""
    actions = encode_actions(run.model, run.actions[first:])
    return {"actions": actions, "recovers": run.recovery is not None}


def continue_run(start: Run[Any], encoded: dict[str, Any]) -> Run[Any]:
    """Return a copy of a run that has taken the possible steps of :func:`encode_run`."""
    actions = decode_actions(start.model, encoded["actions"])
    return Run.resume(start).play(actions, recovers=encoded["recovers"])


def _config_of(test: MachineTest, case: Any) -> Any:
    return from_json_data(test.setup().start.model.config, case["config"], "a stored walk", "$")


class _Instances:
    """Runs the user's code for a walk. ``unchecked`` counts the runs that it rejects, by reason."""

    def __init__(self, machine: ModelMachine[Any]) -> None:
        self.unchecked: Counter[str] = Counter()
        self._machine = machine
        self._only_own_checks = SharedSteps(machine._wavetank.setup.unchecked)
        self._starts: dict[Any, tuple[Any, int]] = {}

    def begin(self, config: Any) -> Run[Any]:
        """Return the run after ``__init__`` and the initializers, which may take steps."""
        test = self._machine._wavetank_test
        start = test.cluster.setup_for(config, test.options).start
        with suppress(InvalidScript):  # like a failure, it recurs in ``failure_in``
            script = self._script(config, ())
            instance = new_replay_machine(self._machine, script)
            if run_script_on_new_machine(instance, script)[0] is None:
                start = Run.resume(instance._wavetank.ending.run)
        self._starts[start.config] = config, len(start.actions)  # ``inject`` raises a limit
        return start

    def failure_in(self, run: Run[Any]) -> SearchFailure | None:
        """Repeat a run on an instance. ``teardown`` checks those that have a recovery phase."""
        own = self._machine._wavetank.definitions
        ends = bool(run.findings) or (own.has_teardown and run.recovery is not None)
        if not (ends or own.invariants or own.initializers):
            return None
        config, first = self._starts[run.config]
        repeat = partial(self._repeat, config, run.actions[first:], ends)
        try:
            if not (run.findings or repeat(self._only_own_checks)):
                return None
            if failure := repeat(None):
                case = {"config": to_json_data(config), "run": encode_run(run, first)}
                return SearchFailure.of_run(CaseFailure(self._machine, failure), case)
            self.unchecked["a failure did not recur in a new run"] += 1
        except InvalidScript as error:
            self.unchecked[str(error)] += 1
        return None

    def _script(self, config: Any, actions: Sequence[Action], ends: bool = False) -> MachineScript:
        return MachineScript((*simplest_initializers(self._machine), *actions), ends, config)

    def _repeat(
        self, config: Any, actions: Sequence[Action], ends: bool, session: SharedSteps | None
    ) -> MachineFailure | None:
        script = self._script(config, actions, ends)
        instance = new_replay_machine(self._machine, script)
        if session is not None:
            session.attach(instance)
        return run_script_on_new_machine(instance, script)[0]


def _has_walks(test: MachineTest) -> bool:
    return is_consensus_test(test) and not replaced_stepping_rule(test)


def _has_built_in_walk(test: MachineTest) -> bool:
    """Return whether the built-in invariants meet configurations that the user's do not."""
    if not _has_walks(test) or not may_use_other_configs(test.options) or test.options.vary_config:
        return False
    invariants = test.setup().start.checker.invariants
    return any(
        each.kind is not Kind.SOMETIMES and not is_user_declared(each) for each in invariants
    )


def _built_in_checker(test: MachineTest) -> Checker[Any]:
    start = test.setup().start
    return Checker.of(start.model, filterfalse(is_user_declared, start.checker.invariants))


def _walk(
    test: MachineTest,
    checker: Checker[Any],
    begin: Callable[[Any], Run[Any]],
    *,
    varies: bool,
) -> MultiConfigWalk[Any]:
    options = test.options
    start = test.setup().start
    random = Random(test.seed or 0)
    sampler = config_sampler_of(options.model)
    if not varies or sampler is None:
        return MultiConfigWalk(checker, [start.config], random, begin=begin)
    restrict = partial(with_faults_of, options, start)
    configs = [start.config, *map(restrict, variants_of(options.model).values())]
    return MultiConfigWalk(checker, configs, random, lambda r: restrict(sampler(r)), begin=begin)


def runs_within(walk: MultiConfigWalk[Any], steps: float) -> Iterator[tuple[Run[Any], int]]:
    """Yield runs for ``steps`` small steps, some with a recovery phase, each with the count."""
    runs = iter(walk)
    taken = recovery_steps = 0
    while taken < steps:
        before = small_steps_checked()
        run = next(runs)
        recovery_share = strategy_mix_of(run.model).recovery_share
        if not run.findings and run.recovery is None and recovery_steps <= recovery_share * taken:
            walked = small_steps_checked()
            run.settle()
            recovery_steps += small_steps_checked() - walked
        taken += max(small_steps_checked() - before, 1)
        yield run, taken


def _limited(
    test: MachineTest, walk: MultiConfigWalk[Any], steps: float, checked: str
) -> Iterator[Run[Any]]:
    """Yield the runs of a walk, and add them to the summary."""
    setup = test.setup()
    totals = test.totals
    varies = test.options.vary_config
    configs = set()
    taken = 0
    for run, steps_so_far in runs_within(walk, steps):
        taken = steps_so_far
        configs.add(run.config)
        totals.counts.add_walk(run, has_own_config=varies or run.config == setup.start.config)
        yield run
    if taken:
        extent = f"{taken:,} small steps in {format_count(len(configs), 'configuration')}"
        note = f"random walk for {checked}: {extent}, seed {test.seed or 0}"
        note = with_brief(note, f"sampled: a random walk of {taken:,} steps for {checked}")
        totals.add_notes([note])


def shrunk_violation(test: MachineTest, run: Run[Any]) -> InvariantViolation:
    """Return the error for a run's finding, with a trace that replays without the machine."""
    shrunk = shrink(run, canonical=True)
    if shrunk.interrupted:
        announce_interrupt()
    options = test.options
    defect = None if options.defect is None else defect_named(options.defect)
    error = build_violation_error(shrunk.run)
    trace = build_trace(shrunk.run, defect, "random walk", None)
    vars(error)["wavetank_trace"] = explain_trace(trace)
    return error
