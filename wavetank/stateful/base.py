"""The machine that all models share: its options, its built-in rules and its helpers.

``machine_for`` and ``--driver machine`` use it too. It has a few coarse rules, so that a user's own
rules are drawn often.
"""

from __future__ import annotations

import warnings
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from difflib import get_close_matches
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, NoReturn, TypeVar

import attrs
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.control import cleanup, current_build_context, currently_in_test_context
from hypothesis.stateful import precondition, rule

from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.runs.recovery import run_recovery_phase
from wavetank.core.runs.run import Run, why_not_enabled
from wavetank.core.support.errors import BadInput, did_you_mean
from wavetank.core.variants.convergence import MAX_ROUNDS, pending_work
from wavetank.core.variants.restrictions import fault_named
from wavetank.model.interface import Action, Row
from wavetank.stateful.execution.budgets import allow_extra_fault
from wavetank.stateful.execution.execution import ScriptedMachine
from wavetank.stateful.execution.script_replay import rerun_script
from wavetank.stateful.execution.scripts import (
    EntryActionSpan,
    InvalidScript,
    MachineFailure,
    MachineScript,
)
from wavetank.stateful.options.setup import (
    MachineSetup,
    load_machine_setup,
    without_builtin_invariants,
)
from wavetank.stateful.phases.real_components import UncachedStepRunner
from wavetank.stateful.phases.shrinking import without_shrinking
from wavetank.stateful.statistics import (
    KubectlCallStats,
    count_failure,
    count_run,
    count_scenario,
    count_user_code,
    raise_if_nothing_tested,
    reset_totals,
    totals_of,
)
from wavetank.stateful.support.overhead import reduced_gc_frequency, skip_wavetank_constant_scan

if TYPE_CHECKING:
    from wavetank.stateful.options.generated_clusters import RunStart, RunStartGenerator

W = TypeVar("W")

MAX_STEPS_PER_RULE = 12
"""Most actions that one call of ``take_steps`` takes."""

_OPTION_NAMES = (
    "manifests",
    "clusters",
    "start_converged",
    "faults",
    "user_operations",
    "max_user_operations",
    "only_invariants",
    "skip_invariants",
    "user_invariants",
    "max_disturbances",
    "fair_time",
    "fault_seconds",
)


class ModelMachine(ScriptedMachine[W]):
    """A Hypothesis state machine over one model. Its options are class attributes.

    The built-in rules run the components in any order, inject faults and perform user operations.
    The built-in invariants and the subclass's own are checked after every action. When a run ends,
    the faults stop and the system must converge; then ``teardown`` runs.
    """

    model: ClassVar[str]
    """The name of the model, as ``wavetank models`` lists it."""

    config: ClassVar[Any] = None
    """The model's configuration, such as ``RaftConfig(members=5)``. None for its default."""

    start_converged: ClassVar[bool] = False
    """Begin each run with all pods ready, or for Raft and etcd with an elected leader."""

    faults: ClassVar[Mapping[str, int] | None] = None
    """The maximum count of each fault per run. Other faults never happen. None for the default."""

    only_invariants: ClassVar[Sequence[str] | None] = None
    """The built-in invariants to check, by name, component or level. None for all."""

    skip_invariants: ClassVar[Sequence[str]] = ()
    """Built-in invariants not to check, by name or component."""

    user_invariants: ClassVar[Sequence[Callable[..., Any] | str] | None] = None
    """The functions of yours with ``@always`` or a related decorator that apply to this machine.
    None for all that have been imported, in any module.
    """

    refine: ClassVar[bool] = False
    """Also check that every step is a step of the systems that ``wavetank prove`` proves."""

    defect: ClassVar[str | None] = None
    """The ID of a bug to inject, as ``wavetank defects`` lists it."""

    default_examples: ClassVar[int] = 30
    """The number of runs, unless the Hypothesis settings or profile give one."""

    default_rules: ClassVar[int] = 50
    """The number of rules per run (``stateful_step_count``), unless the settings give one."""

    _cached_setup: ClassVar[tuple[object, MachineSetup | str] | None] = None
    _last_starts: ClassVar[RunStartGenerator | None] = None

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        for name, value in vars(cls).items():
            close = get_close_matches(name, _OPTION_NAMES, n=1, cutoff=0.88)
            if close and not callable(value) and name not in _OPTION_NAMES:
                message = f"{cls.__name__}.{name} is not an option; did you mean {close[0]}?"
                warnings.warn(message, stacklevel=2)

    def __init__(self) -> None:
        super().__init__()
        context = current_build_context() if currently_in_test_context() else None
        if context is not None and not self._is_replay:
            stack = ExitStack()
            cleanup(stack.close)
            stack.enter_context(reduced_gc_frequency())
            if self.defect is not None:
                stack.enter_context(put_back(defect_named(self.defect)))
        self._setup = shared = self._setup_for(getattr(context, "wrapped_test", None))
        self._opening: tuple[Action, ...] = ()
        if isinstance(self._start, UncachedStepRunner):
            self._setup = attrs.evolve(shared, start=self._start.begin(shared), known=self._start)
        elif shared.generates is not None:
            self._starts = self._starts_for(shared)
            if self._start is None and context is not None and not self._is_replay:
                skip_wavetank_constant_scan()
                self._start = self._starts.draw(context.data.draw)
                self._opening = self._start.opening
            elif isinstance(self._start, shared.start.model.config):
                self._start = self._starts.resume(self._start)
            self._setup = shared if self._start is None else self._start.setup
        self._start_from(self._setup.start, self._setup.known)
        if context is not None and not self._is_replay and not getattr(context, "is_final", False):
            cleanup(
                lambda: count_run(
                    type(self), self._setup, self.current_run, self._steps_before_recovery
                )
            )
            cleanup(lambda: count_user_code(self))
        self._expected_rejections: list[str] | None = None
        self._kubectl_calls, self._failed_waits = KubectlCallStats(), Counter[str]()
        self._steps_before_recovery: int | None = None
        if not self._is_replay:
            skip_wavetank_constant_scan()

    @classmethod
    def _setup_for(cls, test: object) -> MachineSetup:
        """Return the set-up, which is made once per test: manifests may change between tests."""
        cached = vars(cls).get("_cached_setup")
        if cached is None or test is None or cached[0] is not test:
            try:
                cached = test, cls._new_setup()
            except BadInput as error:
                cached = test, str(error)
            cls._cached_setup = cached
        if isinstance(cached[1], str):
            raise BadInput(cached[1])
        return cached[1]

    @classmethod
    def _new_setup(cls) -> MachineSetup:
        return load_machine_setup(cls)

    def _starts_for(self, setup: MachineSetup) -> RunStartGenerator:
        """Return the source of one test's starts. Only the last test's is kept."""
        from wavetank.stateful.options.generated_clusters import RunStartGenerator

        starts = ModelMachine._last_starts
        if starts is None or starts.base is not setup:
            assert setup.generates is not None
            starts = ModelMachine._last_starts = RunStartGenerator(
                setup,
                setup.generates,
                getattr(self, "clusters", None),
                partial(count_scenario, type(self), setup),
                self._fails_own_checks if self._definitions.invariants else None,
            )
        return starts

    @classmethod
    def _default_settings(cls, base: settings) -> settings:
        """Return the defaults for this model, except where the active profile differs."""
        stock, ours = settings.get_profile("default"), without_shrinking(base)
        if base.max_examples == stock.max_examples:
            ours = settings(ours, max_examples=cls.default_examples)
        if base.stateful_step_count == stock.stateful_step_count:
            ours = settings(ours, stateful_step_count=cls.default_rules)
        return ours

    def _simpler_starts(self, failure: MachineFailure) -> Iterator[tuple[str, Any]]:
        if self._setup.generates is not None and failure.start is not None:
            yield from self._starts.simpler(failure.start, removes_objects=failure.is_built_in)

    @classmethod
    @contextmanager
    def _whole_test(cls) -> Iterator[None]:
        reset_totals(cls)
        try:
            yield
        except BaseException:
            count_failure(cls)
            raise
        raise_if_nothing_tested(cls)

    def _report_failure(self, found: MachineFailure) -> NoReturn:
        totals_of(type(self), self._setup).has_failed = True
        super()._report_failure(found)

    @classmethod
    def _has_own_teardown(cls) -> bool:
        return cls.teardown is not ModelMachine.teardown

    @classmethod
    def _has_assertions(cls) -> bool:
        """Return whether code of the user's runs besides invariants, and may assert something."""
        return cls.has_own_rules() or cls._has_own_teardown()

    def _fails_own_checks(self, start: RunStart) -> bool:
        """Return whether one of the user's invariants fails during an opening."""
        start = attrs.evolve(start, setup=without_builtin_invariants(start.setup))
        script = MachineScript(start.opening, start=start, fair_time=self._fair_time)
        return rerun_script(self, script) is not None

    def _play_opening(self) -> bool:
        """Take the opening's actions, once. Return whether the built-in rules may add others."""
        opening, self._opening = self._opening, ()
        self._take_all(opening)
        return not getattr(self._start, "is_failing", False)

    def _end_replay(self, is_changed: bool) -> None:
        if self._kubectl_calls.rejected and not self._kubectl_calls.accepted:
            raise InvalidScript(self._kubectl_calls.describe_rejections())

    def _defect_id(self) -> str | None:
        return None if self.defect is None else defect_named(self.defect).id

    # Helpers for users' rules.

    def take(self, action: Action) -> bool:
        """Take one action of the model if it is enabled. Return whether it was."""
        enabled = why_not_enabled(self.current_run.model, self.state, action) is None
        if enabled:
            self._advance(action, as_is=True)
        return enabled

    def inject(self, fault: str, *target: Any) -> bool:
        """Inject a fault, as in ``inject("crash_node", "n1")``. Return whether it was possible.

        ``target`` is the node, process, member or pod; without it, the first possible one is hit.
        The fault does not count against ``faults``.
        """
        row, budget = self._fault_rule(fault), fault_named(self.current_run.model, fault)
        self._check_target(row, target)
        granted = self._regranted(budget, partial(allow_extra_fault, self.current_run, budget))
        for action in row.enabled(granted.state):
            if attrs.astuple(action, recurse=False)[: len(target)] == target:  # type: ignore[arg-type]
                self.current_run = granted
                return self.take(action)
        return False

    def _fault_rule(self, fault: str) -> Row[W]:
        model, budget = self.current_run.model, fault_named(self.current_run.model, fault)
        rows = [row for row in model.rules if row.fault == budget]
        return next((row for row in rows if row.name.rpartition(".")[2] == fault), rows[0])

    def _regranted(self, key: Any, grant: Callable[[], Run[W]]) -> Run[W]:
        """Return the run with a higher limit. Equal runs share its state, and so cached steps."""
        return Run.resume(self.current_run, at=self.known.derive(self.current_run, key, grant))

    def _check_target(self, row: Row[W], target: tuple[Any, ...]) -> None:
        fields = [field.name for field in attrs.fields(row.action)]  # type: ignore[arg-type]
        if len(target) > len(fields):
            raise BadInput(f"inject: {row.name} takes {', '.join(fields) or 'no target'}")
        known = list(row.domains(self.state)[0]) if target else []
        if target and target[0] not in known:
            raise BadInput(
                f"inject: {row.name}: unknown {fields[0]} {target[0]!r}"
                f"{did_you_mean(str(target[0]), list(map(str, known)))}; "
                f"choose from: {', '.join(map(repr, known))}"
            )

    def converge(self, max_rounds: int = 30) -> bool:
        """Heal all faults and run every component until the system has converged.

        A cluster has converged when its workloads are available, and Raft when it has a leader.
        Return False if ``max_rounds`` of ten simulated seconds each are not enough. All invariants
        are checked on the way, except your own inside ``with self.unchecked():``.
        """
        was_converged = False
        for _ in range(min(max_rounds, MAX_ROUNDS)):
            self._take_all(self.current_run.model.recovery(self.state))
            is_converged = not pending_work(self.state)
            if was_converged and is_converged:
                break
            was_converged = is_converged
        self._failed_waits["converge"] += not was_converged and self._running != ""
        return was_converged

    # Built-in rules.

    @rule(data=st.data())
    def take_steps(self, data: st.DataObject) -> None:
        """Take a few actions of any kind in any order, so that caches lag and writes race."""
        for _ in range(data.draw(st.integers(1, MAX_STEPS_PER_RULE))):
            self._take_one_of(self._setup.any_action, data)

    @rule(data=st.data())
    def run_fair_round(self, data: st.DataObject) -> None:
        """Give each component a turn, so that the system makes progress. It may stop halfway."""
        if not self._play_opening():
            return
        turns = self._fair_round()
        self._take_all(turns[: data.draw(st.integers(0, 2 * len(turns)))])

    @precondition(lambda self: self._any_enabled(self._setup.faults))
    @rule(data=st.data())
    def inject_fault(self, data: st.DataObject) -> None:
        """Inject one of the faults whose limit is not reached."""
        self._take_one_of(self._setup.faults, data)

    def _fair_round(self) -> Sequence[Action]:
        return self.current_run.model.recovery(self.state)

    def _take_all(self, actions: Iterable[Action]) -> None:
        for action in actions:
            if why_not_enabled(self.current_run.model, self.state, action) is None:
                self._advance(action)

    def _any_enabled(self, rows: Sequence[Row[W]]) -> bool:
        return any(next(row.enabled(self.state), None) for row in dict.fromkeys(rows))

    def _take_one_of(self, rows: Sequence[Row[W]], data: st.DataObject) -> None:
        """Take an action of the first kind that is enabled, from a drawn position in ``rows``."""
        if not self._play_opening() or not rows:
            return
        start = data.draw(st.integers(0, len(rows) - 1))
        for offset in range(len(rows)):
            if actions := self.known.enabled(rows[(start + offset) % len(rows)], self.state):
                self._advance(actions[data.draw(st.integers(0, len(actions) - 1))])
                return

    def _settle(self) -> None:
        """Stop the faults and check the ``eventually`` invariants, and the user's on the way."""
        self._play_opening()
        run, spans = self.current_run, len(self._spans)
        count = self._steps_before_recovery = len(run.actions)
        finished = Run.resume(run)
        finished.inherit(run.inherited)

        def record(action: Action, state: W) -> None:
            self._spans.append(EntryActionSpan(action, len(run.actions), len(run.actions) + 1))
            before = run.state
            run.append(action, state, run.readings, run.observed)
            self._note_step(before, action)

        def check(action: Action, state: W) -> None:
            record(action, state)
            self._is_checked = False
            self._check_own_invariants()

        recovery = run_recovery_phase(run.checker, run.readings, run.state, check, self._steps_for)
        if recovery.verdict == "violated":
            record(recovery.actions[-1], recovery.state)
        elif recovery.findings:
            run.roll_back(run.state, run.readings, count)
            del self._spans[spans:]
            self._is_ending = True
        run.set_outcome(recovery.findings, recovery if self._is_ending else run.recovery)
        self._raise_findings()
        self._running = ""
        finished.set_outcome((), recovery)
        self._after_recovery(finished)
        del self._spans[spans:]

    def _after_recovery(self, finished: Run[W]) -> None:
        """Prepare for ``teardown``. ``finished`` is the run without the steps of its recovery."""
        if self._has_own_teardown():
            if len(self.current_run.actions) > len(
                finished.actions
            ):  # they left the readings behind
                self.current_run.use_checker(self._setup.unchecked, self.current_run.readings)
            ModelMachine.converge(self)
            self._check_last_action()
