"""What the phases of one test and all its machine instances share."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from copy import copy
from functools import partial
from typing import TYPE_CHECKING, Any

from hypothesis import Phase, core, settings

from wavetank.core.context_variables import setting
from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.processes.garbage_collection import reduced_gc_frequency
from wavetank.stateful.claims.claim_uses import SeenClaims
from wavetank.stateful.claims.claims import Check, instance_claims
from wavetank.stateful.claims.subject_records import SubjectRecords
from wavetank.stateful.context.case_failures import FailureLog
from wavetank.stateful.context.cluster_under_test import ClusterUnderTest
from wavetank.stateful.context.random_run_plan import RandomRunPlan
from wavetank.stateful.execution.availability import WorstAvailability
from wavetank.stateful.execution.script_replay import new_machine_from
from wavetank.stateful.execution.scripts import MachineScript
from wavetank.stateful.guard.scope import guarding
from wavetank.stateful.hypothesis_api.contexts import run_in_hypothesis_test
from wavetank.stateful.module_state.fresh_runs import fresh_runs
from wavetank.stateful.options.cluster_defaults import PRESENT_DEFAULTS, ClusterDefaults
from wavetank.stateful.options.definitions import MachineDefinitions, definitions_of
from wavetank.stateful.options.filters import watching_queries
from wavetank.stateful.options.machine_options import read_machine_options
from wavetank.stateful.options.machine_setup import MachineSetup
from wavetank.stateful.options.placement_questions import watching_placements
from wavetank.stateful.options.setup import load_machine_setup
from wavetank.stateful.pass_warnings import restart_causes
from wavetank.stateful.passes.statistics import MachineTotals, offer_totals, withdraw_totals
from wavetank.stateful.runtime.callers import NotSimulated
from wavetank.stateful.uses import Use, Uses

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass, ModelMachine


_UNDER_CONDITIONS: ContextVar[MachineClass | None] = ContextVar("under_conditions", default=None)


class MachineTest:
    """One test of a ``machine`` class. It owns the options, and holds the parts.

    It reads the ``options`` when it begins, when it loads a set-up, and when its first instance is
    complete. A fixture may assign one between two tests, and ``__init__`` at any point.

    - ``has_runner``: whether ``runner.py`` drives it. Otherwise see ``without_runner.py``.
    - ``factory``: what constructs its instances, which is usually the class.
    - ``defaults``: those of a new run, or of the trace that it replays.
    - ``skipped_checks``: the reference checks that have failed, and that it goes on without.
    - ``uses``: the parts of the cluster that its code uses. The set-up depends on them.
    - ``claims``: those that the runs of a test function have made.
    - ``cluster``: its set-ups.
    - ``availability``: the worst that its timelines have measured, if it wants margins.
    - ``random_runs``, ``subjects``, ``failures``, ``refusals``: what several phases share. What
      only one phase needs is in :meth:`state_of`.
    """

    def __init__(
        self,
        machine: MachineClass,
        defaults: ClusterDefaults = PRESENT_DEFAULTS,
        *,
        has_runner: bool = False,
        skipped_checks: frozenset[str] = frozenset(),
        ignored_claims: Collection[str] = (),
    ) -> None:
        self.machine = machine
        self.has_runner = has_runner
        self.factory: Callable[[], ModelMachine[Any]] = machine
        self.options = read_machine_options(machine)
        self._has_instance = False

        self.defaults = defaults
        self.skipped_checks = skipped_checks
        self.uses = Uses()
        self.claims = SeenClaims()
        self.cluster = ClusterUnderTest(self._load_setup, self.uses)

        self._totals: MachineTotals | None = None
        self._random_totals: MachineTotals | None = None
        self.availability = WorstAvailability()
        self.random_runs = RandomRunPlan()
        self.subjects = SubjectRecords(ignored_claims)
        self.failures = FailureLog()
        self.refusals: list[NotSimulated] = []
        self._phase_states: dict[object, Any] = {}

    def state_of[**P, T](self, make: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
        """Return what a phase keeps for this test: the result of its first call of ``make``."""
        if make not in self._phase_states:
            self._phase_states[make] = make(*args, **kwargs)
        state: T = self._phase_states[make]
        return state

    def run_phase[**P, T](
        self, wanted: settings, phase: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Call a phase as if in a test case: with the injected bug, ``note`` and ``assume``."""
        with self.case_conditions(), fresh_runs(self.machine):
            return run_in_hypothesis_test(partial(phase, *args, **kwargs), wanted)

    # Hypothesis's decorators and options.

    @property
    def seed(self) -> Any:
        """The seed of ``@seed`` or ``--hypothesis-seed``, or None."""
        for owner in (self.factory, self.machine):
            if (seed := getattr(owner, "_hypothesis_internal_use_seed", None)) is not None:
                return seed
        return core.global_force_seed

    @property
    def has_blob(self) -> bool:
        """Whether the test has ``@reproduce_failure``, which stands for all its random runs."""
        return hasattr(self.factory, "_hypothesis_internal_use_reproduce_failure")

    def may_generate(self, wanted: settings) -> bool:
        """Return whether the test looks for new failures, and does not only repeat a known one."""
        return Phase.generate in wanted.phases and not self.has_blob

    @property
    def has_fixed_runs(self) -> bool:
        """Whether the test may add runs with a fixed seed, which ``on_run`` must not get."""
        return not self.definitions.has_on_run

    # What its runs have covered.

    @property
    def totals(self) -> MachineTotals:
        """The counts and notes for the summary of a pass."""
        return self.totals_under(self.setup())

    def totals_under(self, setup: MachineSetup) -> MachineTotals:
        """Return the totals. The first call takes their facts from this set-up."""
        if self._totals is None:
            self._totals = MachineTotals.before_any_run(self, setup)
            offer_totals(self.machine, self._totals)
        return self._totals

    def runs_counted(self) -> int:
        """Return the number of random runs that have finished."""
        totals = self._random_totals or self._totals
        return 0 if totals is None else totals.counts.runs

    def count_random_runs(self) -> None:
        """Add the runs of :meth:`for_random_runs` to the totals."""
        assert self._random_totals is not None
        self.totals.add_worker(self._random_totals)
        self._random_totals = None

    def reset_totals(self) -> None:
        """Count from zero, because the searches start again."""
        self._totals = None
        self._random_totals = None
        self.random_runs = RandomRunPlan()
        withdraw_totals(self.machine)

    def restart_in_worker(self) -> None:
        """Count and measure only what follows, for a worker's next report."""
        self._totals = self.totals.for_worker(restart_causes(self.machine))
        self.availability = WorstAvailability()

    # Other tests of the same class.

    def without_checks(self, names: Iterable[str]) -> MachineTest:
        """Return a new test, which also skips these built-in invariants."""
        skipped = self.skipped_checks.union(names)
        return MachineTest(
            self.machine, self.defaults, has_runner=self.has_runner, skipped_checks=skipped
        )

    def for_fix(self, ignored_claims: Collection[str]) -> MachineTest:
        """Return a new test, which reads the changed manifests and keeps the known uses."""
        test = MachineTest(
            self.machine,
            has_runner=True,
            skipped_checks=self.skipped_checks,
            ignored_claims=ignored_claims,
        )
        test.cluster.allow(self.uses.allowed | self.uses.seen)
        return test

    def for_random_runs(self) -> MachineTest:
        """Return a copy that counts its runs apart, since they depend on the seed."""
        self._random_totals = self.totals.for_worker(self.totals.warnings)
        other = copy(self)
        other._totals = self._random_totals
        return other

    def for_fixed_runs(self) -> MachineTest:
        """Return a copy that adds its runs only to the repeatable totals, which begin here."""
        other = copy(self)
        other.has_runner = True
        other._totals = self.totals.fork_repeatable()
        return other

    def for_other_clusters(self) -> MachineTest:
        """Return a copy whose instances leave no record of what another cluster is like."""
        other = copy(self)
        other.cluster = copy(self.cluster)
        other.subjects = SubjectRecords(self.subjects.ignored)
        return other

    # The set-up.

    def setup(self) -> MachineSetup:
        """Return the set-up. The first instance loads it: its ``__init__`` may write manifests."""
        return self.cluster.setup()

    def _load_setup(self) -> MachineSetup:
        self.options = read_machine_options(self.machine)
        return load_machine_setup(
            self.machine, self.defaults, self.uses, self.skipped_checks, self.options
        )

    # Its instances.

    def construct_with(self, factory: Callable[[], ModelMachine[Any]]) -> None:
        """Make later instances with the function that the user has given Hypothesis."""
        self.factory = factory

    def begin_instance(self) -> None:
        """Read the options again if the new instance is the first, or will load the set-up."""
        if not self.cluster.is_loaded or not self._has_instance:
            self.options = read_machine_options(self.machine)

    def end_instance(self) -> None:
        """Read the options again if the ``__init__`` of the first instance has returned."""
        if not self._has_instance:
            self._has_instance = True
            self.options = read_machine_options(self.machine)

    def forget_instances(self) -> None:
        """Treat the next instance as the first, since the user's code may have set an option."""
        self._has_instance = False

    @property
    def definitions(self) -> MachineDefinitions:
        """The user's rules, invariants and ``teardown``."""
        return definitions_of(self.machine)

    @property
    def checks(self) -> dict[str, Check]:
        """The class's invariants, and the claims that its runs have made so far, by name."""
        functions = (each.function for each in self.definitions.invariants)
        return {each.__name__: each for each in functions} | self.claims.checks

    @property
    def claimed(self) -> Use:
        """What the present set-up knows of those checks."""
        return self.definitions.claimed_under(self.uses)

    @property
    def wants_fair_time(self) -> bool:
        """Whether healthy components finish their work before time passes in the test's runs."""
        return self.definitions.wants_fair_time(self.options)

    def new_template(self) -> ModelMachine[Any]:
        """Return an instance that takes no step, from which others are made."""
        script = MachineScript((), fair_time=self.wants_fair_time)
        template = new_machine_from(self.factory, script)
        template._wavetank.clean_up()
        for _, claim in instance_claims(template):  # the other instances check theirs
            claim.mark_used()
        self.end_instance()  # the ``__init__`` of a mixin does not report its end
        return template

    @contextmanager
    def case_conditions(self) -> Iterator[None]:
        """Run the block as a test case runs: guarded, with the injected bug and watched queries."""
        if _UNDER_CONDITIONS.get() is self.machine:  # a bug can be injected only once
            yield
            return
        placements = watching_placements(self.options)
        with (
            setting(_UNDER_CONDITIONS, self.machine),
            guarding(self.refusals),
            case_conditions(self.options.defect, placements),
        ):
            yield


@contextmanager
def case_conditions(defect: str | None, placements: AbstractContextManager[None]) -> Iterator[None]:
    """Inject a bug during the block, watch queries and ``placements``, and collect less garbage."""
    bug = None if defect is None else defect_named(defect)
    with reduced_gc_frequency(), watching_queries(), placements, put_back(bug):
        yield
