"""What a machine does when Hypothesis calls it: in ``__init__``, a rule, a check and ``teardown``.

Any failure is handled alike, whether a built-in invariant or the user's ``assert`` raised it. Under
the runner it is only recorded here, and shrunk once Hypothesis has returned.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial, wraps
from inspect import getclosurevars, isfunction
from sys import exception as current_exception
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar

from attrs import evolve
from hypothesis import reject, settings
from hypothesis.control import cleanup, current_build_context, currently_in_test_context
from hypothesis.errors import InvalidDefinition

from wavetank.core.support.errors import BadInput
from wavetank.core.variants.convergence import NotConverged
from wavetank.engine.cpu_limit import check_cpu_limit
from wavetank.engine.progress import show_progress
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.search.reduction.reads import OutsideSlice
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.recovery import end_run
from wavetank.stateful.execution.rule_sequences import begin_sequence
from wavetank.stateful.execution.run_failures import failure_from
from wavetank.stateful.execution.run_status import RunMode
from wavetank.stateful.execution.script_replay import SCRIPT_BEING_REPLAYED, rerun_script
from wavetank.stateful.execution.scripts import (
    MachineFailure,
    MachineScript,
    RuleInvocation,
    is_test_failure,
)
from wavetank.stateful.execution.step_runners import UncachedStepRunner
from wavetank.stateful.options.assumptions import has_claims_to_vary, runs_like_timelines
from wavetank.stateful.options.definitions import MachineKind, definitions_of, is_built_in_rule
from wavetank.stateful.options.machine_setup import (
    MachineSetup,
    with_builtin_invariants,
    without_builtin_invariants,
)
from wavetank.stateful.options.own_invariants import is_invalid_invariant
from wavetank.stateful.options.rule_options import PROCEDURE_ATTRIBUTE
from wavetank.stateful.options.shadowed import read_option
from wavetank.stateful.phases.context import CaseSource, MachineTest, case_conditions
from wavetank.stateful.phases.drawn_assumptions import draw_assumptions
from wavetank.stateful.phases.injections import inject_inside_rules
from wavetank.stateful.phases.own_clients import look_for_own_clients
from wavetank.stateful.phases.shipped_traces import failure_in_shipped_traces
from wavetank.stateful.phases.shrinking import stop_hypothesis_shrinking
from wavetank.stateful.phases.stored_timelines import (
    CaseOpening,
    draw_case_key,
    draw_case_opening,
    play_timeline_of_case,
)
from wavetank.stateful.phases.stored_uses import use_parts_of_stored_case, uses_of_stored_run
from wavetank.stateful.phases.timelines import has_timelines, may_have_timelines
from wavetank.stateful.phases.without_runner import (
    search_timelines_if_skipped,
    shrink_and_report,
    walk_if_skipped,
)
from wavetank.stateful.statistics import (
    count_run,
    count_scenario,
    count_user_code,
    runs_counted,
    totals_of,
)
from wavetank.stateful.support.hypothesis_overrides import reject_hypothesis
from wavetank.stateful.support.overhead import exclude_from_deadline, skip_wavetank_constant_scan
from wavetank.stateful.support.stored_draws import VARIED_HEADER, DrawFunction, is_text_header

if TYPE_CHECKING:
    from wavetank.model.interface import Action
    from wavetank.stateful.base import ModelMachine
    from wavetank.stateful.options.generated_clusters import RunStart, RunStartGenerator

T = TypeVar("T")


# The beginning of a run.


def begin_execution(machine: ModelMachine[Any]) -> Execution[Any]:
    """Return the execution of a new instance: a new run, or one at the start of a script."""
    check_cpu_limit()
    look_for_own_clients(machine)
    if (script := SCRIPT_BEING_REPLAYED.get()) is not None:
        setup, start = _resume_start(machine, script.start)
        setup = with_builtin_invariants(setup) if script.checks_model else setup
        execution = Execution(machine, setup, RunMode.REPLAY, start, script.fair_time)
        execution.checks_model = script.checks_model
        return execution
    fair_time = definitions_of(type(machine)).wants_fair_time
    if currently_in_test_context():
        execution = _begin_test_case(machine, fair_time)
    else:
        machine._wavetank_test.uses.is_watching = False
        _set_up_without_search(machine._wavetank_test)
        execution = Execution(
            machine, _resume_start(machine, None)[0], RunMode.LIVE, None, fair_time
        )
    skip_wavetank_constant_scan()
    return execution


def _begin_test_case(machine: ModelMachine[Any], fair_time: bool) -> Execution[Any]:
    """Begin a run in Hypothesis's present case, which draws its cluster if the machine has none."""
    context, conditions = current_build_context(), ExitStack()
    cleanup(conditions.close)
    conditions.enter_context(case_conditions(machine.defect, type(machine)))
    machine._wavetank_test.note_case()
    sequence = begin_sequence(machine, context.data)
    if machine._wavetank_test.setup().assumptions is not None:
        with exclude_from_deadline():
            use_parts_of_stored_case(machine._wavetank_test)
    setup = machine._wavetank_test.setup()
    start: RunStart | Assumptions | None = None
    opening: tuple[Action, ...] = ()
    show_progress(lambda: _describe_random_runs(type(machine)))
    if setup.generates is not None:
        starts = _start_generator(machine)
        skip_wavetank_constant_scan()
        start = starts.draw(context.data.draw)
        opening = start.opening
        setup = start.setup
    case_opening = None
    if _may_draw_assumptions(machine, setup):
        case_opening = draw_case_opening(machine._wavetank_test, context.data)
    if machine._wavetank_test.uses.relevant:
        with exclude_from_deadline():
            _choose_uses(machine._wavetank_test, case_opening)
            setup = machine._wavetank_test.setup()
    if case_opening is not None and case_opening.header == VARIED_HEADER:
        setup, start = _draw_setup(machine._wavetank_test, context.data.draw, case_opening.slice)
    # Durations mean nothing if time can pass while work is pending.
    is_varied = isinstance(start, Assumptions) and start.without_slice() != LUCKIEST
    execution = Execution(machine, setup, RunMode.LIVE, start, fair_time or is_varied)
    execution.opening, execution.case_opening = opening, case_opening
    execution.sequence = sequence
    if not getattr(context, "is_final", False):
        cleanup(
            lambda: count_run(
                type(machine), setup, execution.run, execution.steps_before_recovery, is_varied
            )
        )
        cleanup(lambda: count_user_code(machine))
    return execution


def _choose_uses(test: MachineTest, opening: CaseOpening | None) -> None:
    """Set the test up for the present case. Equal draws must have equal effects."""
    uses = test.uses
    key, header, _ = opening or CaseOpening(b"")
    if test.knows_uses or test.source is CaseSource.RANDOM_RUNS or is_text_header(header):
        return
    if opening is None and test.source is CaseSource.WITHOUT_RUNNER:
        _set_up_without_search(test)
    elif opening is not None and key in test.case_uses:
        test.allow(test.case_uses[key])
    elif not test.is_stored_case():  # no runner will start the search again
        test.widen()
    elif possible := uses.relevant if header == VARIED_HEADER else uses.of_start:
        test.allow(uses_of_stored_run(test, possible))
    test.case_uses[key] = uses.allowed


def _set_up_without_search(test: MachineTest) -> None:
    """Allow for the uses that change the start, since no later run will make up for them."""
    test.setup()
    test.allow(test.uses.allowed | test.uses.of_start)


def _may_draw_assumptions(machine: ModelMachine[Any], setup: MachineSetup) -> bool:
    """An instance in a ``@given`` test draws nothing, because the later draws are the user's."""
    if not may_have_timelines(type(machine)) or not has_claims_to_vary(type(machine), setup):
        return False
    has_runner = machine._wavetank_test.source is not CaseSource.WITHOUT_RUNNER
    return has_runner or _given_factory() is not None


def _draw_setup(test: MachineTest, draw: DrawFunction, part: str) -> tuple[MachineSetup, Any]:
    """Return the set-up and the start of a run with drawn assumptions, if the cluster starts so.

    ``part`` is the text of the slice that it is on, or "".
    """
    luckiest = Assumptions(slice=part)
    with exclude_from_deadline():
        setup = test.setup_under(luckiest)
        assert setup.assumptions is not None
        is_preferred = runs_like_timelines(test.machine, setup)
        with suppress(NotConverged):
            drawn = draw_assumptions(setup.assumptions, draw, is_preferred=is_preferred)
            if (drawn := evolve(drawn, slice=part)) != luckiest:
                return test.setup_under(drawn), drawn
    return setup, luckiest if part else None


def _describe_random_runs(machine: type[Any]) -> str:
    runs = runs_counted(machine)
    return f"random runs: {runs:,} of {max(settings().max_examples, runs):,}"


def _resume_start(machine: ModelMachine[Any], start: Any) -> tuple[MachineSetup, Any]:
    """Return the set-up for a script's start, and the start as the run records it."""
    shared = machine._wavetank_test.setup()
    if isinstance(start, UncachedStepRunner):
        shared = with_builtin_invariants(shared)
        return evolve(shared, start=start.begin(shared), known=start), start
    if isinstance(start, Assumptions):
        return machine._wavetank_test.setup_under(start), start
    if shared.generates is None:
        return machine._wavetank_test.setup_for(start), start
    starts = _start_generator(machine)
    if isinstance(start, shared.start.model.config):
        start = starts.resume(start)
    return shared if start is None else start.setup, start


def _start_generator(machine: ModelMachine[Any]) -> RunStartGenerator:
    """Return the source of the test's generated clusters."""
    from wavetank.stateful.options.generated_clusters import RunStartGenerator

    test, definitions = machine._wavetank_test, definitions_of(type(machine))

    def fails_own_checks(start: RunStart) -> bool:
        start = evolve(start, setup=without_builtin_invariants(start.setup))
        script = MachineScript(start.opening, start=start, fair_time=definitions.wants_fair_time)
        return rerun_script(machine, script) is not None

    if test.starts is None:
        setup = test.setup()
        assert setup.generates is not None
        test.starts = RunStartGenerator(
            setup,
            setup.generates,
            getattr(machine, "clusters", None),
            partial(count_scenario, type(machine), setup),
            fails_own_checks if definitions.invariants else None,
            read_option(type(machine), "hunt_steps"),
        )
    return test.starts


# Checks, rules and the end.


def check_invariants(machine: ModelMachine[Any], *_args: Any, **_kwargs: Any) -> None:
    """Check the user's invariants. Hypothesis calls this first, and after every rule."""
    execution = machine._wavetank
    if is_first := execution.first_action is None:
        machine._wavetank_factory = _find_machine_factory() or machine._wavetank_factory
    execution.begin_script()
    run_guarded(machine, execution.check_invariants)
    is_new_case = is_first and execution.mode is RunMode.LIVE and currently_in_test_context()
    if is_new_case and (found := failure_in_shipped_traces(machine) or walk_if_skipped(machine)):
        _raise_failure(machine, found)
    if is_new_case and has_timelines(machine):
        draw = current_build_context().data.draw
        key, header = (execution.case_opening or (draw_case_key(draw), None))[:2]
        search_timelines_if_skipped(machine, key)
        if (found := play_timeline_of_case(machine, key, draw, header)) is not None:
            _raise_failure(machine, found)


def _find_machine_factory() -> Any:
    """Return the function that ``run_state_machine_as_test`` was given, if any can be found.

    A factory may build new arguments for each instance, or change the instance afterwards.
    """
    return None if isinstance(factory := _given_factory(), type) else factory


def _given_factory() -> Any:
    """Return the class or function that Hypothesis is running as a state machine, or None."""
    context = current_build_context() if currently_in_test_context() else None
    handle = getattr(getattr(context, "wrapped_test", None), "hypothesis", None)
    test = getattr(handle, "inner_test", None)
    names = getclosurevars(test).nonlocals if isfunction(test) else {}
    return names.get("state_machine_factory")


def guarded_rule(rule: Any) -> Any:
    """Return a copy of a Hypothesis rule that records its calls and handles its failures."""
    function = rule.function

    @wraps(function)
    def run(machine: ModelMachine[Any], /, **arguments: Any) -> Any:
        if is_built_in_rule(function):
            return run_guarded(machine, lambda: function(machine, **arguments))
        call, passed = RuleInvocation.record(function.__name__, arguments)
        result = run_guarded(machine, lambda: machine._wavetank.call_rule(call, function, passed))
        # Hypothesis rejects a result that goes to no bundle.
        return None if hasattr(function, PROCEDURE_ATTRIBUTE) and not rule.targets else result

    return dataclasses.replace(rule, function=run)


def end_test_case(machine: ModelMachine[Any], outer_error: BaseException | None) -> None:
    """End the run, or only clean up if an error has cut it short. This stands in for ``teardown``.

    ``outer_error`` is the exception that was being handled when the run began.
    """
    execution = machine._wavetank
    try:
        if current_exception() is outer_error and execution.first_action is not None:
            run_guarded(machine, partial(end_run, execution))
            if execution.setup.defers_built_ins and machine._wavetank_test.is_stored_case():
                _repeat_with_built_in_invariants(machine)
            if (
                execution.called_rules
                and execution.sequence is None
                and currently_in_test_context()
            ):
                _repeat_with_injections(machine)
        elif current_exception() is outer_error and _is_driven_by_hypothesis(machine):
            reject_hypothesis("check_invariants")  # its first call begins the script
    finally:
        execution.clean_up()


def _is_driven_by_hypothesis(machine: ModelMachine[Any]) -> bool:
    data = current_build_context().data if currently_in_test_context() else None
    return getattr(data, "hypothesis_runner", None) is machine


def _repeat_with_built_in_invariants(machine: ModelMachine[Any]) -> None:
    """Repeat a stored case that has passed, since a built-in invariant may have failed in it."""
    execution = machine._wavetank
    entries = tuple(span.entry for span in execution.spans)
    script = MachineScript(entries, True, execution.start, execution.fair_time, checks_model=True)
    with exclude_from_deadline():
        found = rerun_script(machine, script)
    if found is not None:
        _raise_failure(machine, found)


def _repeat_with_injections(machine: ModelMachine[Any]) -> None:
    with exclude_from_deadline():
        found = inject_inside_rules(machine)
    if found is not None:
        _raise_failure(machine, found)


# Failures.


def run_guarded(machine: ModelMachine[Any], work: Callable[[], T]) -> T:
    """Run ``work``, and handle its failure as one of the machine's run."""
    try:
        return work()
    except BaseException as error:
        if isinstance(error, BadInput | InvalidDefinition) or is_invalid_invariant(error):
            stop_hypothesis_shrinking()
        if isinstance(error, OutsideSlice) and machine._wavetank_test.is_stored_case():
            reject()  # the test has changed since, so the database may forget this case
        if not is_test_failure(error):
            raise
        found = failure_from(machine._wavetank, error)
    return _raise_failure(machine, found)


def _raise_failure(machine: Any, found: MachineFailure) -> NoReturn:
    test, execution = machine._wavetank_test, machine._wavetank
    may_reject = currently_in_test_context() and not current_build_context().is_final
    if may_reject and test.uses.has_wrong_start:
        reject()
    if execution.definitions.kind is MachineKind.ANY_MODEL:
        machine.on_run(found.run)
    totals_of(type(machine), execution.setup).has_failed = True
    is_final = stop_hypothesis_shrinking()
    if test.source is CaseSource.WITHOUT_RUNNER:
        found = shrink_and_report(machine, found, is_final=is_final)
    else:
        test.record_failure(machine, found)
    raise found.error.with_traceback(found.traceback)
