"""Base class of the Hypothesis machine: records each run as a script, and shrinks its failures.

Every rule and invariant of a subclass is wrapped, so that any failure is handled alike, whether a
built-in invariant or the user's ``assert`` raised it. The script is shrunk on new instances of the
machine, and the shrunk run's exception is raised with its trace attached as ``wavetank_trace``.
``script_replay.py`` runs those instances.
"""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial, wraps
from inspect import getclosurevars, isfunction
from typing import Any, ClassVar, Generic, NoReturn, Self, TypeVar

from attrs import frozen
from hypothesis import HealthCheck, settings
from hypothesis.control import current_build_context, currently_in_test_context
from hypothesis.errors import InvalidDefinition
from hypothesis.stateful import RuleBasedStateMachine

from wavetank.core.runs.run import Run
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.support.errors import BadInput
from wavetank.core.traces.machines import register_machine
from wavetank.core.traces.replay import ReplayResult
from wavetank.core.traces.trace import Trace
from wavetank.invariants.invariant import InvariantViolation
from wavetank.model.api.field_hints import add_field_hint
from wavetank.model.interface import Action
from wavetank.stateful.execution.own_invariants import UserInvariantChecker, invariant_deadlines
from wavetank.stateful.execution.script_replay import (
    SCRIPT_BEING_REPLAYED,
    run_script_on_new_machine,
    script_replay_context,
)
from wavetank.stateful.execution.scripts import (
    EntryActionSpan,
    MachineFailure,
    MachineScript,
    RuleInvocation,
    is_test_failure,
)
from wavetank.stateful.phases.shrinking import (
    shrink_failure,
    stop_hypothesis_shrinking,
    without_shrinking,
)
from wavetank.stateful.traces.machine_traces import replay_on_machine, shrink_on_machine

W = TypeVar("W")
T = TypeVar("T")


def build_violation_error(run: Run[Any]) -> InvariantViolation:
    """Return the exception for the run's first finding, with the run attached as ``trace``."""
    finding = run.findings[0]
    return finding.invariant.violation(finding.evidence, run)


def _is_built_in(function: Callable[..., Any]) -> bool:
    return function.__module__.startswith("wavetank.stateful.")


@frozen
class _UserDefinitions:
    """The user's own rules, initializers, invariants and deadlines of one machine class."""

    rules: dict[str, Any]
    initializers: frozenset[str]
    invariants: tuple[Any, ...]
    deadlines: dict[str, int]


class ScriptedMachine(RuleBasedStateMachine, Generic[W]):
    """A machine over one run of a model. Subclasses begin it, ``tank``, in ``__init__``."""

    current_run: Run[W]
    known: StepCache
    _definitions: ClassVar[_UserDefinitions]
    _wrapped_state: ClassVar[Any]
    _last_failure: ClassVar[tuple[str, MachineFailure] | None] = None
    _construct: Callable[[], Self]

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        register_machine(cls)
        if "__init__" in vars(cls):
            cls.__init__ = _wrap_machine_init(cls.__init__)  # type: ignore[method-assign]

    def __new__(cls, *args: Any, **kwargs: Any) -> Self:
        machine = super().__new__(cls)
        machine._construct = partial(cls, *args, **kwargs)
        return machine

    def __init__(self) -> None:
        super().__init__()
        replayed = SCRIPT_BEING_REPLAYED.get()
        self._is_replay = replayed is not None
        self._start: Any = None if replayed is None else replayed.start
        self._spans: list[EntryActionSpan] = []
        self._first_action: int | None = None
        self._in_call = self._is_checked = self._has_failed = self._is_ending = False
        self._is_set_up = self._has_unchecked_action = self._are_checks_paused = False
        self._has_torn_down = False
        self._fair_time = self._wants_fair_time() if replayed is None else replayed.fair_time
        self._own_invariants = UserInvariantChecker(
            self._definitions.invariants, self._definitions.deadlines
        )
        self._running = ""
        self._uninitialized = set(self._definitions.initializers)
        self._outer_error = sys.exception()
        self.teardown = self._finish  # type: ignore[method-assign]

    def _start_from(self, start: Run[W], known: StepCache) -> None:
        """Begin this machine's run. All cases of a test share ``start`` and the cached steps."""
        self.current_run, self.known = Run.resume(start), known
        known.make_room()

    @property
    def state(self) -> W:
        """The present state of the model. It is immutable."""
        return self.current_run.state

    # Hooks into Hypothesis.

    @classmethod
    def setup_state(cls) -> Any:
        """Return Hypothesis's table of rules, with each rule wrapped to record its failures."""
        if "_wrapped_state" not in vars(cls):
            state = super().setup_state()
            rules = (*state.rules, *state.initializers)
            cls._definitions = _UserDefinitions(
                {each.function.__name__: each for each in rules if not _is_built_in(each.function)},
                frozenset(each.function.__name__ for each in state.initializers),
                tuple(state.invariants),
                invariant_deadlines(cls, state.invariants),
            )
            cls._wrapped_state = dataclasses.replace(
                state,
                rules=list(map(_with_call_recording, state.rules)),
                initializers=list(map(_with_call_recording, state.initializers)),
            )
        return cls._wrapped_state

    @classmethod
    def _to_test_case(cls) -> Any:
        case: Any = super()._to_test_case()  # cached by Hypothesis, in a way that varies
        if "_defaults" not in vars(case):
            profile = settings(deadline=None, suppress_health_check=list(HealthCheck))
            case._defaults = cls._default_settings(profile)
            case.settings = _inherited_settings(case) or case._defaults
            case.runTest = _wrap_run_test(cls, case.runTest)
        return case

    @classmethod
    def _default_settings(cls, base: settings) -> settings:
        return without_shrinking(base)

    @classmethod
    def _wants_fair_time(cls) -> bool:
        """Return whether a new run passes time fairly. A replay follows its script instead."""
        return False

    @classmethod
    @contextmanager
    def _whole_test(cls) -> Iterator[None]:
        """Enclose all runs of the ``TestCase``."""
        yield

    def check_invariants(self, *args: Any, **kwargs: Any) -> None:
        """Check the user's invariants. Hypothesis calls this first, and after every rule."""
        if is_first := self._first_action is None:
            self._construct = _find_machine_factory() or self._construct
        self._begin_script()
        self._guarded(self._check_own_invariants)
        if is_first and (found := self._search_first()) is not None:
            self._report_failure(found)

    def _search_first(self) -> MachineFailure | None:
        """Return a failure that was found on other instances, before this run's first rule."""
        return None

    # Running.

    def _begin_script(self) -> None:
        """End the set-up. Its actions belong to every run, and are not part of the script."""
        self._is_set_up = True
        if self._first_action is None:
            self._first_action = len(self.current_run.actions)

    def _advance(self, action: Action, *, as_is: bool = False) -> None:
        """Take an enabled action as one entry of the script, or as a part of the present call.

        ``as_is`` says that it needs no steps before it: it is fair, or the user asked for it.
        """
        start, is_entry = len(self.current_run.actions), not self._in_call
        try:
            for step in (action,) if as_is else self._steps_for(action):
                self._take_checked_step(step)
        finally:
            if is_entry and self._first_action is not None:
                self._spans.append(EntryActionSpan(action, start, len(self.current_run.actions)))

    def _steps_for(self, action: Action) -> Iterable[Action]:
        """Return the steps to take for an action."""
        return (action,)

    def _take_checked_step(self, action: Action) -> None:
        """Take one step, and check all invariants.

        Within a call, the user's are checked just before the next step or when the call returns, so
        that the rule can first update the records that they compare with.
        """
        self._check_last_action()
        row, before = self.current_run.model.rule_of(action), self.current_run.state
        assert row is not None
        self.known.take(self.current_run, row, action)
        self._is_checked, self._has_unchecked_action = False, not self._are_checks_paused
        self._raise_findings()
        self._note_step(before, action)
        if not self._in_call:
            self._check_last_action()

    def _model_time(self) -> int:
        """Return the simulated time in seconds."""
        raise InvalidDefinition("@within_seconds needs KubeMachine, NetworkMachine or FullMachine")

    def _note_step(self, before: W, action: Action) -> None:
        """Take note of the step that was just taken from ``before``."""

    def _check_last_action(self) -> None:
        if self._has_unchecked_action and self._is_set_up and not self._are_checks_paused:
            self._is_checked = False
            self._check_own_invariants()

    @contextmanager
    def unchecked(self) -> Iterator[None]:
        """Do not check this machine's own invariants during the block, as in a planned outage.

        The built-in invariants and those of ``@always`` are still checked.
        """
        self._check_last_action()
        were_paused, self._are_checks_paused = self._are_checks_paused, True
        try:
            yield
        finally:
            self._are_checks_paused = were_paused
            self._own_invariants.false_since.clear()

    def _raise_findings(self) -> None:
        if self.current_run.findings:
            raise build_violation_error(self.current_run)

    def _check_own_invariants(self) -> None:
        self._raise_findings()
        if self._is_checked:
            return
        self._is_checked, self._has_unchecked_action = True, False
        running, were_paused, self._are_checks_paused = self._running, self._are_checks_paused, True
        try:
            self._own_invariants.check(
                self, not self._uninitialized, partial(setattr, self, "_running")
            )
        finally:
            self._are_checks_paused = were_paused
        self._running = running

    def _call(
        self, call: RuleInvocation, function: Callable[..., T], arguments: dict[str, Any]
    ) -> T:
        """Run one of the user's rules as a single entry of the script."""
        start = len(self.current_run.actions)
        self._running, self._in_call, self._is_checked = call.rule, True, False
        try:
            return function(self, **arguments)
        finally:
            self._in_call = False
            self._uninitialized.discard(call.rule)
            self._spans.append(EntryActionSpan(call, start, len(self.current_run.actions)))

    def _settle(self) -> None:
        """Run the recovery phase before ``teardown``."""

    def _end(self) -> None:
        try:
            self._settle()
        except BaseException:
            self._clean_up()
            raise
        self._tear_down()

    def _tear_down(self) -> None:
        self._running, self._in_call, self._is_ending = "teardown", True, True
        self._has_torn_down = True
        type(self).teardown(self)

    def _clean_up(self) -> None:
        """Run ``teardown`` after a run that was cut short, when its own failures mean nothing."""
        self._has_failed = self._are_checks_paused = self._has_torn_down = True
        try:
            type(self).teardown(self)
        except BaseException as error:
            if not isinstance(error, Exception) and not is_test_failure(error):
                raise

    def _finish(self) -> None:
        if sys.exception() is not self._outer_error or self._first_action is None:
            self._clean_up()
        else:
            self._guarded(self._end)

    # Failures.

    def _failure(self, error: BaseException) -> MachineFailure:
        is_built_in = isinstance(error, InvariantViolation) and bool(self.current_run.findings)
        name = self.current_run.findings[0].invariant.name if is_built_in else self._running
        add_field_hint(error)
        spans, first = tuple(self._spans), self._first_action or 0
        return MachineFailure(
            type(self),
            name,
            error,
            is_built_in,
            self.current_run,
            first,
            spans,
            self._is_ending,
            self._start,
            fair_time=self._fair_time,
        )

    def _guarded(self, work: Callable[[], T]) -> T:
        """Run ``work``. If it fails, raise the exception of the shrunk run instead."""
        try:
            return work()
        except BaseException as error:
            if isinstance(error, BadInput | InvalidDefinition):
                stop_hypothesis_shrinking()
            if not is_test_failure(error):
                raise
            found = self._failure(error)
        return self._report_failure(found)

    def _report_failure(self, found: MachineFailure) -> NoReturn:
        """Raise the exception of the shrunk failure."""
        # Hypothesis repeats a failing case to report it. Until then it must see the same error.
        key, last = repr(found.script), type(self)._last_failure
        is_final = stop_hypothesis_shrinking()
        if last is None or last[0] != key:
            last = key, self._shrink(found)
        type(self)._last_failure = None if is_final else last
        raise last[1].error.with_traceback(last[1].traceback)

    def _shrink(self, found: MachineFailure) -> MachineFailure:
        """Return the smallest failure of the same kind."""
        return shrink_failure(self, found)

    def _simpler_starts(self, failure: MachineFailure) -> Iterator[tuple[str, Any]]:
        """Yield starts that are one change simpler than the failure's, each with a name."""
        yield from ()

    def _defect_id(self) -> str | None:
        """Return the ID of the bug that this machine injects."""
        return None

    @classmethod
    def replay_trace(cls, trace: Trace) -> ReplayResult:
        """Replay a trace that this class saved, with its present options and manifests."""
        return replay_on_machine(cls, trace)

    @classmethod
    def replay_script(
        cls, script: MachineScript
    ) -> tuple[MachineFailure | None, Run[Any], list[Action | RuleInvocation]]:
        """Run a script on a new machine. Return its failure, its run and the skipped entries.

        Raises :class:`InvalidScript` if a call cannot be repeated.
        """
        with script_replay_context(script):
            machine = cls()
        failure, skipped = run_script_on_new_machine(machine, script, is_regression_test=True)
        return failure, machine.current_run, skipped

    @classmethod
    def shrink_trace(cls, trace: Trace) -> Trace:
        """Shrink a trace that this class saved and that still fails."""
        return shrink_on_machine(cls, trace)

    @classmethod
    def shrink_script(cls, script: MachineScript) -> MachineFailure | None:
        """Run a script on a new machine, and return its shrunk failure, or None if it passes."""
        with script_replay_context(script):
            machine = cls()
        failure = run_script_on_new_machine(machine, script)[0]
        return None if failure is None else shrink_failure(machine, failure)

    @classmethod
    def own_names(cls) -> set[str]:
        """Return the names of the user's rules and invariants, and ``teardown``."""
        cls.setup_state()
        invariants = (each.function.__name__ for each in cls._definitions.invariants)
        return {*cls._definitions.rules, *invariants, "teardown"}

    @classmethod
    def has_own_rules(cls) -> bool:
        """Return whether the user has added rules or initializers."""
        cls.setup_state()
        return bool(cls._definitions.rules)

    def _end_replay(self, is_changed: bool) -> None:
        """End a saved trace's entries, of which some were skipped if ``is_changed``.

        Raises :class:`InvalidScript` if they tested nothing.
        """


def _find_machine_factory() -> Any:
    """Return the function that ``run_state_machine_as_test`` was given, if any can be found.

    A factory may build new arguments for each instance, or change the instance afterwards.
    """
    context = current_build_context() if currently_in_test_context() else None
    handle = getattr(getattr(context, "wrapped_test", None), "hypothesis", None)
    test = getattr(handle, "inner_test", None)
    names = getclosurevars(test).nonlocals if isfunction(test) else {}
    factory = names.get("state_machine_factory")
    return None if isinstance(factory, type) else factory


def _wrap_machine_init(initialize: Callable[..., None]) -> Callable[..., None]:
    """Wrap an ``__init__``. Invariants are checked only once the outermost one has returned."""

    @wraps(initialize)
    def run(machine: ScriptedMachine[Any], /, *args: Any, **kwargs: Any) -> None:
        initialize(machine, *args, **kwargs)
        if type(machine).__init__ is run:
            machine._is_set_up = True

    return run


def _inherited_settings(case: Any) -> settings | None:
    """Return the settings that a user gave a parent machine, if this Hypothesis inherits them.

    Defaults are not inherited: they depend on the class, and on the profile that is active now.
    """
    for parent in case.__mro__[1:]:
        chosen: settings | None = vars(parent).get("settings")
        is_root = parent is RuleBasedStateMachine.TestCase
        if chosen not in (None, vars(parent).get("_defaults")) and not is_root:
            return chosen
    return None


def _wrap_run_test(machine: type[ScriptedMachine[Any]], run_test: Any) -> Any:
    @wraps(run_test)
    def run(case: Any) -> None:
        with machine._whole_test():
            run_test(case)

    vars(run)["wavetank_machine"] = machine
    return run


def _with_call_recording(rule: Any) -> Any:
    """Return a copy of a Hypothesis rule that records its calls and handles its failures."""
    function = rule.function

    @wraps(function)
    def run(machine: ScriptedMachine[Any], /, **arguments: Any) -> Any:
        if _is_built_in(function):
            return machine._guarded(lambda: function(machine, **arguments))
        call, passed = RuleInvocation.record(function.__name__, arguments)
        return machine._guarded(lambda: machine._call(call, function, passed))

    return dataclasses.replace(rule, function=run)
