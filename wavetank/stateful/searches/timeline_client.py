"""A machine as a client of the engine, which plays each timeline on a new instance."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING, Any

from hypothesis import settings
from hypothesis.errors import InvalidDefinition

from wavetank.core.errors import BadInput
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.settings.model_checks import check_model_given
from wavetank.engine.client import ETCD_SCALE, PassedElsewhere, Play, SearchBudget
from wavetank.engine.slices import Scope
from wavetank.engine.turns import Engine
from wavetank.search.assumptions.assumptions import DURATIONS, PLACEMENT, Assumptions
from wavetank.search.climb.nearness import Measure
from wavetank.search.reduction.controller_slice import fits_controller_slice
from wavetank.search.reduction.etcd_slice import fits_etcd_slice
from wavetank.search.timelines.disturbances import disturbance_rules
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.options.assumptions import (
    has_claims_to_vary,
    runs_like_timelines,
    searches_model_too,
)
from wavetank.stateful.options.definitions import MachineDefinitions, MachineKind
from wavetank.stateful.options.machine_options import MachineOptions
from wavetank.stateful.options.machine_setup import MachineSetup
from wavetank.stateful.options.relevance import Relevance
from wavetank.stateful.passes.statistics import totals_of_run
from wavetank.stateful.searches.budget import new_engine, steps_of, weight_outside_calls
from wavetank.stateful.searches.parallel_timelines import SharedSearch
from wavetank.stateful.searches.timeline_instances import play_on_new_instance
from wavetank.stateful.user_code.user_source import is_library_class
from wavetank.stateful.uses import Use, Uses

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def has_timelines(test: MachineTest) -> bool:
    """Return whether a test has a fixed Kubernetes cluster, and timelines switched on.

    Ask only after its first instance, whose ``__init__`` may set options.
    """
    if test.definitions.kind is not MachineKind.CLUSTER:
        return False
    return bool(test.options.max_disturbances) and test.setup().generates is None


def varies_assumptions(test: MachineTest) -> bool:
    """Return whether a test's runs have other durations and placements than the luckiest."""
    return has_timelines(test) and has_claims_to_vary(test.definitions, test.options, test.setup())


def _measures_of(own: MachineDefinitions, setup: MachineSetup, uses: Uses) -> tuple[Measure, ...]:
    """Return what shows that a run is near a failure. Pods do so only if they matter."""
    cluster = setup.start_plane.config
    if Relevance(own, cluster, uses).has_pods:
        return tuple(Measure)
    return (Measure.DEADLINE,) if Use.DEADLINE in own.claimed_under(uses) else ()


def _reads_only_etcd(
    own: MachineDefinitions, options: MachineOptions, setup: MachineSetup, uses: Uses
) -> bool:
    """Return whether no option, claim or disturbance concerns what the slice for etcd leaves out.

    What the rules do is watched as they run. A ``config`` can tie Raft to the number of writes.
    """
    plane = setup.start_plane
    if plane.etcd is None or setup.assumptions is None or options.config is not None:
        return False
    return (
        runs_like_timelines(own, options, setup)
        and plane.config.warm_up > 0
        and not options.margins
        and {DURATIONS, PLACEMENT}.isdisjoint(setup.assumptions.vary)
        and fits_etcd_slice(disturbance_rules(setup.start))
        and not Relevance(own, plane.config, uses).has_etcd_clients
    )


def _tests_only_controllers(
    own: MachineDefinitions, options: MachineOptions, setup: MachineSetup
) -> bool:
    """Return whether no option, rule or disturbance concerns what the controllers' slice lacks.

    What the controllers and the claims read is watched as they run.
    """
    is_about_model = options.defect or options.refine or check_model_given(options.check_model)
    if is_about_model or options.margins or own.rules or setup.assumptions is None:
        return False
    has_own_actions = not all(is_library_class(row.action) for row in setup.any_action)
    return not has_own_actions and fits_controller_slice(setup.start)


def _budget_of(machine: ModelMachine[Any], wanted: settings) -> SearchBudget:
    """Return the limits of the search, which grow with the settings of the random runs."""
    test = machine._wavetank_test
    options = test.options
    setup = machine._wavetank.setup
    own = test.definitions
    scale = 1 if machine._wavetank.plane.etcd is None else ETCD_SCALE
    return SearchBudget(
        steps_of(test, wanted),
        options.max_disturbances,
        varies=has_claims_to_vary(own, test.options, setup),
        reduces=bool(options.reduce) and not searches_model_too(setup),
        wants_margins=bool(options.margins),
        measures=_measures_of(own, setup, test.uses),
        scale=scale,
        reads_only_etcd=_reads_only_etcd(own, options, setup, test.uses),
        tests_only_controllers=_tests_only_controllers(own, options, setup),
        has_procedure=own.has_procedure,
        weight_outside_calls=weight_outside_calls(test, wanted),
    )


class MachineClient:
    """The :class:`~wavetank.engine.client.Client` for instances like ``machine``.

    It gets a new ``engine``, unless it is part of the test's own search.
    """

    input_errors: tuple[type[Exception], ...] = (BadInput, InvalidDefinition)

    def __init__(
        self, machine: ModelMachine[Any], wanted: settings, engine: Engine | None = None
    ) -> None:
        self._machine = machine
        self.test = machine._wavetank_test
        self.engine = engine or new_engine(self.test, wanted)
        self.setups = self.test.cluster.setups
        self.totals = totals_of_run(machine._wavetank)
        self.has_patterns = Use.PATTERN in self.test.claimed
        self.budget = _budget_of(machine, wanted)

    def play(
        self, play: Play, known: StepCache, assumptions: Assumptions, is_counted: bool = False
    ) -> MachineFailure | None:
        failure = play_on_new_instance(self._machine, known, play, is_counted, assumptions)
        if failure is not None and is_counted:
            reduction = self.setups.reduction
            if reduction is None or reduction.scope is Scope.WHOLE:  # that of a slice may not recur
                self.test.failures.note_found(self._machine, failure)
        elif is_counted:
            self.test.cluster.restart_if_narrow()
        return failure

    @contextmanager
    def workers(self, is_counted: bool) -> Iterator[PassedElsewhere]:
        with closing(SharedSearch(self._machine, self.engine.upcoming, is_counted)) as shared:
            yield shared.passed_elsewhere
