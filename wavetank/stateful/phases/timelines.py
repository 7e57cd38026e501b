"""The timeline search of a machine: it plays each timeline on a new instance."""

from __future__ import annotations

from contextlib import closing, suppress
from typing import TYPE_CHECKING, Any

from attrs import frozen
from hypothesis import settings
from hypothesis.errors import InvalidDefinition

from wavetank.core.support.errors import BadInput
from wavetank.invariants.own.tracking import registered_controllers
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.search.timelines.search import TimelineSearch
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.options.definitions import MachineKind, definitions_of
from wavetank.stateful.options.setup import generates_clusters
from wavetank.stateful.phases.parallel_timelines import SharedSearch, title_of
from wavetank.stateful.phases.timeline_instances import play_on_new_instance as play_on_new_instance
from wavetank.stateful.statistics import totals_of
from wavetank.stateful.support.progress import record_covered

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

STEPS_PER_RULE = 70
"""The search's step limit, for each rule that the test's settings allow in all its runs."""

SHARE_WITHOUT_USER_CODE = 0.125
"""The share of that limit for a machine that checks only the built-in invariants of the model."""

LATER_STAGE_SHARE = 0.03
"""The share of their limits that other timings and pairs get under each other assumption."""

PLACEMENT_SHARE = 0.15
"""That share under a packed placement, which often arises only in the first of two disturbances."""


@frozen
class TimelineOutcome:
    """How the search has ended. All fields are None if no timeline failed.

    ``failing_timeline`` is the text of the one that ended in the ``failure``, or in ``bad_input``.
    """

    failing_timeline: str | None = None
    failure: MachineFailure | None = None
    bad_input: Exception | None = None


def may_have_timelines(machine: Any) -> bool:
    """Return whether the options of a class ask for timelines. Only an instance knows for sure."""
    is_wanted = definitions_of(machine).kind is MachineKind.CLUSTER and machine.max_disturbances
    with suppress(BadInput):  # the first instance reports it, with the class's file and line
        return bool(is_wanted) and not generates_clusters(machine)
    return False


def has_timelines(machine: Any) -> bool:
    """Return whether an instance has a fixed Kubernetes cluster, and timelines switched on."""
    execution = machine._wavetank
    is_cluster = execution.definitions.kind is MachineKind.CLUSTER
    return is_cluster and bool(machine.max_disturbances) and execution.setup.generates is None


def search_timelines(machine: Any, wanted: settings) -> TimelineOutcome:
    """Play the timelines under the luckiest assumptions, until one fails or their limit ends."""
    search = new_timeline_search(machine, wanted)
    if (outcome := play_search(machine, search)).failing_timeline is None:
        totals_of(type(machine), machine._wavetank.setup).end_timelines(search.coverage())
    return outcome


def new_timeline_search(
    machine: Any,
    wanted: settings,
    assumptions: Assumptions = LUCKIEST,
    *,
    only_singles: bool = False,
    scale: float = 1,
) -> TimelineSearch:
    """Return a search with ``scale`` times the step limit that the test's settings give."""
    steps = scale * step_unit(machine, wanted)
    later_share = 1.0 if assumptions == LUCKIEST else LATER_STAGE_SHARE
    later_share = max(later_share, PLACEMENT_SHARE if assumptions.placement else 0)
    later_share = 0 if only_singles else later_share
    return TimelineSearch(
        steps, machine.max_disturbances, assumptions, later_share, is_shareable=True
    )


def step_unit(machine: Any, wanted: settings) -> int:
    """Return the unit of the step limits that a test's settings give."""
    share = 1.0 if _tests_own_code(machine) else SHARE_WITHOUT_USER_CODE
    return int(share * STEPS_PER_RULE * wanted.max_examples * wanted.stateful_step_count)


def play_search(machine: Any, search: TimelineSearch, is_counted: bool = True) -> TimelineOutcome:
    """Play a search's timelines on instances like ``machine``, until one fails.

    Workers help with a long search, if it ``is_shareable``.
    """
    outcome = TimelineOutcome()
    try:
        with closing(SharedSearch(machine, search, is_counted)) as shared:
            outcome = _play_until_failure(machine, search, shared, is_counted)
    finally:
        if is_counted and outcome.failing_timeline is None:
            record_covered(lambda: search.coverage().describe_progress(), title_of(search))
    return outcome


def _play_until_failure(
    machine: Any, search: TimelineSearch, shared: SharedSearch, is_counted: bool
) -> TimelineOutcome:
    model, assumptions = machine._wavetank.run.model, search.timeline.assumptions
    shared.advance()
    for play in search:
        try:
            failure = play_on_new_instance(machine, search.known, play, is_counted, assumptions)
        except (BadInput, InvalidDefinition) as error:
            return TimelineOutcome(search.timeline.to_json(model), bad_input=error)
        if failure is not None:
            if is_counted:
                machine._wavetank_test.note_failed_timeline(machine, failure)
            return TimelineOutcome(search.timeline.to_json(model), failure)
        shared.advance()
    return TimelineOutcome()


def _tests_own_code(machine: ModelMachine[Any]) -> bool:
    """Return whether the user has added a claim, a rule, a controller or a bug."""
    execution = machine._wavetank
    has_changes = machine.defect is not None or bool(registered_controllers())
    return has_changes or execution.setup.claims is not None or bool(execution.definitions.rules)
