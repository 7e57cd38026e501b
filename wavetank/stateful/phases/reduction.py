"""Plays a machine's timelines on the slice of a large cluster that its claims depend on.

A failure there counts only once it has been repeated on the whole cluster. After a pass, the whole
cluster gets a small share of the step limit, or all of it if other workloads may take the room
that the slice needs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from attrs import evolve
from hypothesis import settings

from wavetank.core.runs.step_cache import StepCache
from wavetank.core.support.errors import BadInput
from wavetank.core.variants.convergence import NotConverged
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.invariant import Kind, is_user_declared
from wavetank.invariants.plurals import format_count
from wavetank.model.cluster.config import KubeConfig
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.search.reduction.dependencies import WORKLOAD_KINDS, Unit
from wavetank.search.reduction.plan import SlicePlan
from wavetank.search.reduction.reads import ClaimReads, OutsideSlice
from wavetank.search.reduction.relocation import landmark_of, point_at
from wavetank.search.timelines.playback import play_disturbances, play_timeline
from wavetank.search.timelines.search import STAGE_SHARES, SearchStage
from wavetank.search.timelines.target import TimelineTarget
from wavetank.search.timelines.timeline import Timeline
from wavetank.stateful.execution.script_replay import new_replay_machine
from wavetank.stateful.execution.scripts import MachineScript
from wavetank.stateful.options.reduction import Reduction, Scope
from wavetank.stateful.options.setup import MachineSetup
from wavetank.stateful.options.shadowed import read_option
from wavetank.stateful.phases.thresholds import with_fewest_assumptions
from wavetank.stateful.phases.timelines import (
    TimelineOutcome,
    new_timeline_search,
    play_on_new_instance,
    play_search,
)
from wavetank.stateful.statistics import totals_of

Search = Callable[[Any, settings], TimelineOutcome]

MIN_LEFT_OUT = 2
"""Fewest workloads that a slice must leave out to be worth its cost."""

MIN_WORKLOADS_FOR_NOTE = 5
"""Fewest workloads for which the summary says why there was no slice."""

MAX_WIDENINGS = 25
"""Most restarts with a wider slice, after which the whole cluster is searched."""

WHOLE_CLUSTER_SHARE = 0.2
"""The steps for the whole cluster after a pass on the slice, in the unit of ``STAGE_SHARES``."""

MAX_PODS_FOR_ALL_RUNS = 20
"""Pods above which there are fewer random runs, in proportion, since they use the whole cluster."""

MAX_NAMED = 4
"""Most workloads that the summary names in one list."""


def search_reduced(machine: Any, wanted: settings, search: Search) -> TimelineOutcome:
    """Call ``search`` for a slice of the machine's cluster, and for the whole of it as needed."""
    setup = machine._wavetank.setup
    totals, plane = totals_of(type(machine), setup), control_plane_of(setup.start.state)
    workloads = sum(each.kind in WORKLOAD_KINDS for each in plane.config.objects)
    is_wanted = read_option(type(machine), "reduce") and setup.claims and setup.assumptions
    if not is_wanted or workloads <= MIN_LEFT_OUT:
        return search(machine, wanted)
    pods = max(len(plane.objects("Pod")), 1)
    machine._wavetank_test.random_share = min(MAX_PODS_FOR_ALL_RUNS / pods, 1)
    found: TimelineOutcome | str
    found = _why_not_sliced(setup, machine._wavetank.definitions.has_subjects)
    found = found or _search_slices(machine, wanted, search)
    if isinstance(found, TimelineOutcome):
        return found
    if workloads >= MIN_WORKLOADS_FOR_NOTE:
        totals.reduction = (f"no workload was left out of the timelines, because {found}",)
    return search(machine, wanted)


def _why_not_sliced(setup: MachineSetup, has_subjects: bool) -> str:
    """Return what rules a slice out before any claim has run, or ""."""
    if has_subjects:
        return "a claim is about every object that matches a pattern"
    config = setup.start.config
    if type(config) is not KubeConfig:
        return "that needs KubeMachine"
    for each in setup.start.checker.invariants:
        if is_user_declared(each):
            return f"{each.name} may read any object; user_invariants can leave it out"
        if each.kind is not Kind.SOMETIMES:
            return "the built-in invariants read every object"
    if not config.warm_up or config.is_imported:
        return "that needs start_converged = True"
    if config.patches or config.deletions or config.requests:
        return "users may change any object"
    return ""


def _search_slices(machine: Any, wanted: settings, search: Search) -> TimelineOutcome | str:
    """Search ever wider slices until one has all that the claims read, or return why none does."""
    reduction = Reduction(Scope.SLICE, _first_reads(machine), machine.max_disturbances)
    for _ in range(MAX_WIDENINGS):
        if reduction.reads.everything:
            return f"the test {reduction.reads.everything}"
        if len(_plan(machine, reduction).others) < MIN_LEFT_OUT:
            return "they can affect the claims"
        try:
            machine._wavetank_test.reduced_setups.sliced(reduction, LUCKIEST)
        except (NotConverged, ValueError) as error:  # the second is for a rejected object
            return f"the rest does not start without them: {getattr(error, 'reason', error)}"
        outcome, reads = _search_slice(machine, wanted, search, reduction)
        if reads == reduction.reads:
            return _continue_on_whole(machine, wanted, search, reduction, outcome)
        reduction = evolve(reduction, reads=reads)
    return "the test keeps reading further objects"


def _plan(machine: Any, reduction: Reduction) -> SlicePlan:
    plan: SlicePlan = machine._wavetank_test.reduced_setups.plan(reduction)
    return plan


def _first_reads(machine: Any) -> ClaimReads:
    """Return what the claims and initializers read at the start of a run."""
    test = machine._wavetank_test
    with test.reduced(Reduction(Scope.PROBE)):
        try:
            _result_of(machine, Timeline(), play_disturbances)
        except BadInput:
            return ClaimReads(everything="has an error")  # which the search reports
        reads: ClaimReads = test.setup().watcher.reads
    return reads


def _search_slice(
    machine: Any, wanted: settings, search: Search, reduction: Reduction
) -> tuple[TimelineOutcome, ClaimReads]:
    """Return the outcome on a slice, and the reads. If they have grown, it means nothing."""
    test = machine._wavetank_test
    with test.reduced(reduction):
        watcher = test.setup().watcher
        try:
            return search(_new_instance(machine), wanted), watcher.reads
        except OutsideSlice:
            return TimelineOutcome(), watcher.reads


def _new_instance(machine: Any) -> Any:
    instance = new_replay_machine(machine, MachineScript((), fair_time=machine._wavetank.fair_time))
    instance._wavetank.clean_up()
    return instance


def _continue_on_whole(
    machine: Any, wanted: settings, search: Search, sliced: Reduction, outcome: TimelineOutcome
) -> TimelineOutcome:
    """Repeat the slice's failure on the whole cluster, or do the work that the slice postponed."""
    test, plan, whole = (
        machine._wavetank_test,
        _plan(machine, sliced),
        evolve(sliced, scope=Scope.WHOLE),
    )
    totals = totals_of(type(machine), machine._wavetank.setup)
    if outcome.failing_timeline is not None:
        if (repeated := _repeat_on_whole(machine, wanted, sliced, outcome)) is not None:
            return repeated
        totals.reduction = ("a timeline failed on a slice, but not on the whole cluster",)
    elif plan.contention.reasons:
        assert totals.timelines is not None
        totals.reduction = (
            f"{_describe_slice(plan)}: {totals.timelines.describe()}",
            *_describe_contention(plan),
        )
    else:
        return _sample_whole(machine, wanted, whole)
    with test.reduced(whole):
        return search(_new_instance(machine), wanted)


def _sample_whole(machine: Any, wanted: settings, whole: Reduction) -> TimelineOutcome:
    """Play the first single disturbances on the whole cluster, where all pods move."""
    share = WHOLE_CLUSTER_SHARE / STAGE_SHARES[SearchStage.SINGLES]
    with machine._wavetank_test.reduced(whole):
        search = new_timeline_search(machine, wanted, only_singles=True, scale=share)
        outcome = play_search(machine, search)
    plan, coverage = _plan(machine, whole), search.coverage()
    played = len(coverage.singles)
    # The disturbances are listed when the first is played.
    count = f"{played:,} of {played + coverage.left[SearchStage.SINGLES]:,}" if played else "no"
    totals_of(type(machine), machine._wavetank.setup).reduction = (
        f"these timelines ran on {_describe_slice(plan)}",
        f"the other {format_count(len(plan.others), 'workload')} leave it enough room with up to "
        f"{format_count(plan.lost_nodes, 'node')} lost, if they start on their usual nodes; with "
        f"them, {count} single disturbances were played, and nothing else (reduce = False searches "
        "the whole cluster)",
    )
    return outcome


def _describe_slice(plan: SlicePlan) -> str:
    own = [each for each in plan.graph.workloads if each in plan.kept]
    nodes = len(plan.graph.plane.objects("Node"))
    on = f"{len(plan.nodes):,} of " if len(plan.nodes) < nodes else "all "
    return (
        f"a slice with {len(own):,} of {len(plan.graph.workloads):,} workloads{_listed(own)} "
        f"and {on}{format_count(nodes, 'node')}"
    )


def _describe_contention(plan: SlicePlan) -> Iterator[str]:
    reasons, rivals = " and ".join(plan.contention.reasons), plan.disturbed_rivals
    yield f"the timelines above ran with all other workloads too, because {reasons}"
    if spared := len(plan.others) - len(rivals):
        yield (
            f"{len(rivals):,} of those were disturbed{_listed(rivals)}, and {spared:,} were not "
            "(reduce = False disturbs them all)"
        )


def _listed(units: list[Unit]) -> str:
    names = [each.name.partition(" ")[2].removeprefix("default/") for each in units]
    more = ", ..." if len(names) > MAX_NAMED else ""
    return f" ({', '.join(names[:MAX_NAMED])}{more})" if names else ""


# Failures.


def _repeat_on_whole(
    machine: Any, wanted: settings, sliced: Reduction, outcome: TimelineOutcome
) -> TimelineOutcome | None:
    """Return a failure of the whole cluster with the disturbances of the slice's, if it has one."""
    test, model = machine._wavetank_test, machine._wavetank.run.model
    assert outcome.failing_timeline is not None
    if (timeline := Timeline.from_json(model, outcome.failing_timeline)) is None:
        return None
    candidates = _counterparts(machine, timeline.assumptions)
    for assumptions in candidates:
        moved = _relocate(machine, sliced, timeline, assumptions)
        play = partial(play_timeline, timeline=moved)
        try:
            failure = play_on_new_instance(machine, StepCache(), play, assumptions=assumptions)
        except BadInput as error:
            return TimelineOutcome(moved.to_json(model), bad_input=error)
        if failure is not None:
            return with_fewest_assumptions(machine, TimelineOutcome(moved.to_json(model), failure))
    # Another node or pod may have the part that these have in the slice.
    kinds = frozenset(type(each) for _, each in timeline.disturbances)
    with test.reduced(evolve(sliced, scope=Scope.WHOLE, only=kinds)):
        for assumptions in candidates:
            found = play_search(machine, new_timeline_search(machine, wanted, assumptions))
            if found.failing_timeline is not None:
                return with_fewest_assumptions(machine, found)
    return None


def _counterparts(machine: Any, assumptions: Assumptions) -> list[Assumptions]:
    """Return the whole cluster's assumptions that correspond to a slice's, and can start."""
    test, found = machine._wavetank_test, []
    labels = [*test.setup().assumptions.placements] if assumptions.placement else [""]
    for label in sorted(labels, key=lambda each: each != assumptions.placement):
        try:
            test.setup_under(each := evolve(assumptions, placement=label))
        except NotConverged:
            continue
        found.append(each)
    return found


def _relocate(
    machine: Any, sliced: Reduction, timeline: Timeline, assumptions: Assumptions
) -> Timeline:
    """Return a slice's timeline with the points that correspond to its own in the whole cluster."""
    moved = evolve(timeline, disturbances=(), assumptions=assumptions)
    for count, (point, disturbance) in enumerate(timeline.disturbances):
        before = evolve(timeline, disturbances=timeline.disturbances[:count])
        with machine._wavetank_test.reduced(sliced):
            landmark = _result_of(machine, before, partial(landmark_of, point=point))
        if landmark is not None:
            found = _result_of(machine, moved, partial(point_at, point=point, wanted=landmark))
            if found is None:  # it has failed already
                return moved
            point = found
        moved = moved.then(point, disturbance)
    return moved


def _result_of(
    machine: Any, timeline: Timeline, function: Callable[[TimelineTarget, Timeline], Any]
) -> Any:
    """Return the function's result for a new instance, or None if a claim fails on the way."""
    results: list[Any] = []
    play_on_new_instance(
        machine,
        StepCache(),
        lambda subject: results.append(function(subject, timeline)),
        assumptions=timeline.assumptions,
    )
    return results[0] if results else None
