"""A hunt's search of the user's controllers (``search/hunts/controller_search.py``), for a machine.

The search itself checks the built-in invariants, so the user's claims cannot change its runs. Each
run is then repeated on an instance, which checks the claims that apply to that small cluster.

Like a walk, it has a fixed seed unless the user gives one.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cache, partial
from itertools import filterfalse
from random import Random
from typing import TYPE_CHECKING, Any

from attrs import evolve
from hypothesis import settings
from hypothesis.errors import InvalidDefinition, UnsatisfiedAssumption

from wavetank.core.errors import BadInput
from wavetank.core.extensions import is_user_invariant
from wavetank.core.models import MANIFESTS_MODEL, all_custom_controllers, model_named
from wavetank.core.runs.run import Run
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.core.variants.control_plane import has_failover
from wavetank.core.variants.restrictions import UNRESTRICTED, with_cluster_config
from wavetank.engine.turns import Played
from wavetank.invariants.checker import Checker
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.plurals import format_count, join_first
from wavetank.search.hunts.configurations import ConfigConstraints
from wavetank.search.hunts.controller_search import (
    applicable_start,
    has_memory,
    is_before_start,
    is_due_to_omissions,
    planned_runs,
    small_configs,
    widened,
)
from wavetank.search.walks.multi_config_walk import MultiConfigWalk
from wavetank.stateful.calls.failure_kinds import InvalidScript, is_test_failure
from wavetank.stateful.context.case_failures import CaseFailure, SearchFailure
from wavetank.stateful.context.current_test import running
from wavetank.stateful.execution.direct_calls import simplest_initializers
from wavetank.stateful.execution.script_replay import new_replay_machine, run_script_on_new_machine
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript, ScriptEntries
from wavetank.stateful.options.machine_setup import OtherCluster
from wavetank.stateful.options.other_configs import hunt_steps_of
from wavetank.stateful.passes.run_counts import RunCounts
from wavetank.stateful.searches.stated_length import Runs, work_of
from wavetank.stateful.searches.walks import continue_run, encode_run, runs_within, shrunk_violation

if TYPE_CHECKING:
    from wavetank.model.interface import Action, Model
    from wavetank.stateful.base import ModelMachine

MAX_NAMED = 4

USUAL_DISTURBANCES = 3
"""From this ``max_disturbances`` on, all planned runs are made. A few of them have more."""

_Walk = Callable[[Sequence[Run[Any]]], Iterable[Run[Any]]]
"""Makes the runs to check, from the starts of the small clusters."""


class ControllerSearch:
    """The search of the controllers in the test of a ``machine``.

    ``_deadlines`` has each claim of the user's, with its deadline or None.
    """

    def __init__(self, machine: ModelMachine[Any]) -> None:
        test = machine._wavetank_test
        self._test = test
        self._machine = machine
        self._whole = test.setup().start
        self._cluster = control_plane_of(self._whole.state).config
        invariants = self._whole.checker.invariants
        functions = {e.name: e.within_seconds for e in invariants if is_user_invariant(e)}
        methods = (each.function.__name__ for each in test.definitions.invariants)
        self._deadlines = functions | {e: test.definitions.deadlines.get(e) for e in methods}
        if test.definitions.has_teardown:
            self._deadlines["teardown"] = None
        self._counts = RunCounts()
        self._planned = 0
        self._walked = 0
        self._dismissed = 0
        self._is_small = True
        self._checked: set[str] = set()
        self._fail_from_cold_start: set[str] = set()
        self._whole_cluster = cache(self._build_whole_cluster)

    def runs(self, wanted: settings) -> Runs:
        """Play the runs. One fails with a violation of a built-in invariant, or of a claim.

        The steps of a dismissed run may have missed the timing of its error in the whole cluster.
        So that cluster is then searched too.
        """
        runs = partial(self._planned_and_random, wanted=wanted)
        yield from self._check(runs, is_widened=False)
        if self._dismissed:
            yield from self._check(runs, is_widened=True)

    def repeat(self, case: Any) -> SearchFailure | None:
        """Check only the run of a failure's case."""

        def runs(starts: Sequence[Run[Any]]) -> Iterator[Run[Any]]:
            for start in starts[case["start"] :][:1]:
                yield continue_run(start, case["run"])

        played = self._check(runs, is_widened=case.get("is_widened", False))
        return next((each.failure for each in played if each.failure), None)

    def _check(self, runs: _Walk, *, is_widened: bool) -> Runs:
        whole = self._whole.config
        cluster = self._cluster
        if cluster.real_components or self._test.options.hunt_steps == 0:
            return
        # Elections and etcd would take most of the steps, but a claim may rely on them.
        if has_failover(whole) and self._test.options.defect is None:
            plain = evolve(cluster, control_plane=None, api_servers=1, controller_replicas=1)
            yield from self._search(model_named(MANIFESTS_MODEL), plain, (), runs, is_widened)
            if not self._deadlines:
                return
        other = self._test.for_other_clusters()
        with_claims = self._search(self._whole.model, whole, self._deadlines, runs, is_widened)
        while True:
            with running(other):  # but not during the turns of other searches
                played = next(with_claims, None)
            if played is None:
                return
            yield played

    def _search(
        self, model: Model[Any], whole: Any, claims: Collection[str], runs: _Walk, is_widened: bool
    ) -> Runs:
        """Search the small clusters of a ``whole`` configuration, and check these claims too."""
        constraints = ConfigConstraints(model, (), UNRESTRICTED)
        small = small_configs(whole, constraints, has_claims=bool(claims))
        if not (configs := list(map(self._with_limits, small))):
            return
        if is_widened:
            configs = [widened(each, whole) for each in configs]
        checker = Checker.of(model, filterfalse(is_user_invariant, self._whole.checker.invariants))
        starts = [applicable_start(checker, whole, each) for each in configs]
        self._is_small &= not is_widened and all(each.config in configs for each in starts)
        applicable = {id(each.config): self._applicable(claims, each.config) for each in starts}
        for run in runs(starts):
            self._counts.add_walk(run, has_own_config=False)
            self._counts.add_disturbances(run)
            failure = None
            if not run.findings:
                if found := self._failure_of_any_claim(run, applicable):
                    case = _case_of(run, starts, is_widened)
                    failure = SearchFailure.of_run(CaseFailure(self._machine, found), case)
            elif not is_widened and is_due_to_omissions(run, whole):
                self._dismissed += 1
            else:
                case = _case_of(run, starts, is_widened)
                failure = SearchFailure(shrunk_violation(self._test, run), case)
            yield Played(failure, work_of(run))

    def _failure_of_any_claim(
        self, run: Run[Any], applicable: dict[int, OtherCluster]
    ) -> MachineFailure | None:
        # A claim that fails only from a cold start no longer applies to the run's cluster.
        cluster = applicable[id(run.config)]
        while failure := self._failure_of_claim(run, cluster):
            if not self._sees_steps_before_start(failure.name, run.config):
                return failure
            self._fail_from_cold_start.add(failure.name)
            cluster = OtherCluster(run.config, cluster.claims - {failure.name})
            applicable[id(run.config)] = cluster
        return None

    def _with_limits(self, small: Any) -> Any:
        """Give a small cluster the limits that the test states. Otherwise a hunt's apply."""
        options = self._test.options
        if options.config is not None or options.faults is not None:
            small = with_cluster_config(small, faults=self._cluster.faults)
        if options.config is not None or options.max_user_operations is not None:
            small = with_cluster_config(
                small, max_user_operations=self._cluster.max_user_operations
            )
        return small

    def _planned_and_random(
        self, starts: Sequence[Run[Any]], wanted: settings
    ) -> Iterator[Run[Any]]:
        """Yield the planned runs that ``max_disturbances`` allows, and then random walks."""
        options = self._test.options
        limit = options.max_disturbances
        if limit:
            for run in planned_runs(starts):
                disturbances = sum(is_disturbance(run.model, each) for each in run.actions)
                if limit >= USUAL_DISTURBANCES or disturbances <= limit:
                    self._planned += 1
                    yield run
        begin = {id(each.config): each for each in starts}
        walk = MultiConfigWalk(
            starts[0].checker,
            [each.config for each in starts],
            Random(self._test.seed or 0),
            begin=lambda config: begin[id(config)],
        )
        earlier = self._walked
        for run, taken in runs_within(walk, hunt_steps_of(options, wanted)):
            self._walked = earlier + taken
            yield run

    def _applicable(self, names: Collection[str], small: Any) -> OtherCluster:
        """Return a small cluster with those of these claims that apply to it."""
        claims = frozenset(name for name in names if self._applies(name, small))
        self._checked |= claims
        return OtherCluster(small, claims)

    def _applies(self, name: str, small: Any) -> bool:
        """Return whether a claim holds in the undisturbed run of a small cluster."""
        if self._deadlines[name] is not None and is_before_start(small, self._whole.config):
            return False  # its time runs from a converged start
        with suppress(BadInput, InvalidDefinition, InvalidScript):  # it names what is left out
            failure = self._play(OtherCluster(small, frozenset([name])), (), plays_out=True)
            return failure is None or (failure.name == "teardown" and name != "teardown")
        return False

    def _failure_of_claim(self, run: Run[Any], small: OtherCluster) -> MachineFailure | None:
        """Repeat a run with the claims. A failure counts if the whole cluster has it too."""
        if not small.claims:
            return None
        actions = (*run.actions, *(run.recovery.actions if run.recovery else ()))
        with suppress(BadInput, InvalidScript):
            failure = self._play(small, actions)
            if failure is not None and failure.name in small.claims:
                again = self._play(self._whole_cluster(failure.name, small), actions)
                return failure if again is not None and again.is_like(failure) else None
        return None

    def _build_whole_cluster(self, claim: str, cluster: OtherCluster) -> OtherCluster:
        """Return the cluster in which a claim's failure in a small one must recur.

        If the test starts converged, its users never act in a cold cluster. They still may for a
        claim that remembers observations, since it would miss the first reconcile otherwise.
        """
        small = cluster.config
        whole = widened(small, self._whole.config)
        is_cold = is_before_start(small, self._whole.config)
        if is_cold and not self._sees_steps_before_start(claim, small):
            whole = with_cluster_config(whole, max_user_operations=0)
        return OtherCluster(whole, frozenset([claim]))

    def _sees_steps_before_start(self, claim: str, small: Any) -> bool:
        """Return whether a claim's memory has steps from before the test's converged start."""
        remembering = (each.name for each in self._whole.checker.invariants if has_memory(each))
        return is_before_start(small, self._whole.config) and claim in remembering

    def _play(
        self, cluster: OtherCluster, actions: Sequence[Action], *, plays_out: bool = False
    ) -> MachineFailure | None:
        entries: ScriptEntries = (*simplest_initializers(self._machine), *actions)
        script = MachineScript(entries, True, cluster, self._machine._wavetank.script.fair_time)
        try:
            instance = new_replay_machine(self._machine, script)
        except BaseException as error:
            if not (is_test_failure(error) or isinstance(error, UnsatisfiedAssumption)):
                raise
            raise InvalidScript("the machine's __init__ needs the test's own cluster") from error
        return run_script_on_new_machine(instance, script, plays_out=plays_out)[0]

    def add_to_summary(self) -> None:
        """Count the search's runs in the test's totals, and say what it has checked."""
        if not self._counts.has_walked:
            return
        totals = self._test.totals
        totals.counts.add_worker(self._counts)
        names = join_first([each.name for each in all_custom_controllers()], MAX_NAMED)
        cluster = "a small cluster" if self._is_small else "the whole cluster"
        note = (
            f"sampled: {names} in {cluster} ({format_count(self._planned, 'planned run')} "
            f"and a random walk of {self._walked:,} steps"
        )
        if unchecked := sorted(self._deadlines.keys() - self._checked):
            note += f", without {join_first(unchecked, MAX_NAMED)}"
        if self._dismissed:
            note += f"; {format_count(self._dismissed, 'run')} failed only for lack of objects"
        totals.add_notes([f"{note})"])
        totals.add_notes(
            f"not tried: the first reconcile, which violates {name}; set start_converged = False"
            for name in sorted(self._fail_from_cold_start)
        )


def _case_of(run: Run[Any], starts: Sequence[Run[Any]], is_widened: bool) -> dict[str, Any]:
    """Name the run's cluster by its number, since a configuration may have Secrets."""
    number = next(n for n, each in enumerate(starts) if each.config is run.config)
    steps = encode_run(run, len(starts[number].actions))
    return {"start": number, "run": steps, "is_widened": is_widened}
