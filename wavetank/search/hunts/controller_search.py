"""The search of the user's controllers in small clusters, which hunts and machines share.

A small cluster starts cold even if the test starts converged, because the first reconcile is under
test too. It lacks most of the whole cluster, so not every invariant applies to it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from http import HTTPStatus
from typing import Any

from attrs import evolve

from wavetank.core.algorithms.round_robin import interleave
from wavetank.core.errors import BadInput, InvariantRaised
from wavetank.core.extensions import is_user_invariant
from wavetank.core.runs.run import Run, initial_state
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.runs.step_failures import NO_STEP_HANGS, NO_STEP_RAISES
from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.requests import request_target
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.identity_cache import memoize_recent_calls
from wavetank.model.interface import NotEnabled
from wavetank.model.program import ProgramError
from wavetank.search.hunts.configurations import ConfigConstraints
from wavetank.search.hunts.single_faults import generate_single_fault_runs
from wavetank.search.hunts.user_controller_configs import build_user_controller_configs
from wavetank.search.timelines.playback import play_timeline
from wavetank.search.timelines.target import TimelineTarget, Violated
from wavetank.search.timelines.timeline import Timeline


def small_configs(whole: Any, constraints: ConfigConstraints, *, has_claims: bool) -> list[Any]:
    """Return the small configurations for a whole one, of any model that has a cluster.

    If the whole one starts warm, the user's claims may rely on that. Converged copies then follow.
    """
    cluster = _cluster(whole)
    small = [
        each if cluster is whole else evolve(whole, kube=each)
        for each in build_user_controller_configs(cluster)
    ]
    configs: list[Any] = []
    for is_warm in (False, True) if has_claims and cluster.warm_up else (False,):
        restrictions = evolve(constraints.restrictions, start_converged=is_warm)
        restrict = evolve(constraints, restrictions=restrictions).try_apply
        with suppress(ProgramError):  # in a warm-up; the runs of a cold copy will judge it
            configs += filter(None, map(restrict, small))
    return configs


def is_before_start(small: Any, whole: Any) -> bool:
    """Return whether a small cluster starts cold, although the whole one does not."""
    return bool(_cluster(whole).warm_up) and not _cluster(small).warm_up


def has_memory(claim: Invariant) -> bool:
    """Return whether a claim is about all that has happened since the start of a run."""
    return claim.kind is Kind.HISTORY or bool(claim.ghosts)


def widened(small: Any, whole: Any) -> Any:
    """Return the whole configuration with the added objects, limits and start of a small one."""
    part = _cluster(small)
    cluster = _cluster(whole)
    wide = with_cluster_config(
        whole,
        objects=(*cluster.objects, *(obj for obj in part.objects if obj not in cluster.objects)),
        edits=part.edits,
        faults=part.faults,
        max_user_operations=part.max_user_operations,
    )
    return with_cluster_config(wide, warm_up=0) if is_before_start(small, whole) else wide


@memoize_recent_calls(8)
def applicable_start(checker: Checker[Any], whole: Any, small: Any) -> Run[Any]:
    """Return the start of a small cluster's runs, which checks the invariants that apply there.

    A claim of the user's applies if it holds in the undisturbed run. A built-in invariant that
    fails there applies if that run fails in the whole cluster too. If a controller raises there,
    but not in the whole cluster, the runs start from the whole cluster.
    """

    def fails(invariant: Invariant, config: Any) -> bool:
        try:
            return bool(_undisturbed_run(Checker.of(checker.model, [invariant]), config).findings)
        except BadInput, InvariantRaised:  # it names a workload that is left out
            return True

    def applies(claim: Invariant) -> bool:
        counts_from_start = claim.within_seconds is not None or has_memory(claim)
        if counts_from_start and is_before_start(small, whole):
            return False
        return not fails(claim, small)

    def without(invariants: Sequence[Invariant]) -> Checker[Any]:
        kept = (each for each in checker.invariants if each not in invariants)
        return Checker.of(checker.model, kept) if invariants else checker

    given = checker
    dropped = [each for each in checker.invariants if is_user_invariant(each) and not applies(each)]
    checker = without(dropped)
    while findings := _undisturbed_run(checker, small).findings:
        invariant = findings[0].invariant
        if invariant not in checker.invariants:  # a step has raised
            wide = widened(small, whole)
            if invariant is NO_STEP_RAISES and not _has_raised(_undisturbed_run(checker, wide)):
                return applicable_start(given, whole, wide)
            break
        if not is_user_invariant(invariant) and fails(invariant, widened(small, whole)):
            break
        checker = without([invariant])
    return Run(checker.model, small, checker)


def is_due_to_omissions(run: Run[Any], whole: Any) -> bool:
    """Return whether a small cluster's run has failed only for lack of the whole one's objects.

    The same steps may have another effect there, so a mere pass of them does not show that. A step
    must also have raised, or a request have missed such an object.
    """
    invariant = run.findings[0].invariant
    if invariant is NO_STEP_HANGS:
        return False
    wide = widened(run.config, whole)
    if invariant is NO_STEP_RAISES:
        # Without liveness invariants, the recovery phase would end before pods start there.
        liveness = Checker.of(run.model, run.checker.of_kind(Kind.EVENTUALLY))
        return not _has_raised(Run(run.model, wide, liveness).play(run.actions, recovers=True))
    omitted = _kinds_and_keys(whole) - _kinds_and_keys(run.config)
    if omitted.isdisjoint(_objects_not_found(run)):
        return False
    checker = Checker.of(run.model, (each for each in run.checker.invariants if each is invariant))
    return not Run(run.model, wide, checker).play(run.actions, recovers=True).findings


def _kinds_and_keys(config: Any) -> set[tuple[str, str]]:
    return {(obj.kind, key_of(obj)) for obj in _cluster(config).objects}


def _objects_not_found(run: Run[Any]) -> Iterator[tuple[str, str]]:
    """Yield the kind and key of each request that gets 404 in a run or its recovery phase."""
    state = initial_state(run.model, run.config)
    for action in (*run.actions, *(run.recovery.actions if run.recovery else ())):
        with suppress(NotEnabled, ProgramError):
            for _, transition in run.model.transitions(state, action):
                state = transition.state
                for seen in transition.observed:
                    if isinstance(seen, Answered) and seen.response.code == HTTPStatus.NOT_FOUND:
                        yield request_target(seen.request)


def planned_runs(starts: Sequence[Run[Any]]) -> Iterator[Run[Any]]:
    """Yield the scenarios of each small cluster in turn, and those with a fault at each request.

    A cluster with generated edits has too many scenarios for such faults.
    """
    return interleave(
        generate_single_fault_runs(
            each.model,
            each.config,
            each.checker,
            strike=_cluster(each.config).edits == _cluster(starts[0].config).edits,
        )
        for each in starts
    )


def _undisturbed_run(checker: Checker[Any], config: Any) -> Run[Any]:
    """Return a run without a disturbance, which goes on for minutes if a claim has a deadline."""
    if not any(is_user_invariant(each) and each.within_seconds for each in checker.invariants):
        return next(generate_single_fault_runs(checker.model, config, checker))
    target = TimelineTarget(Run(checker.model, config, checker), StepCache())
    with suppress(Violated):
        play_timeline(target, Timeline())
    return target.run


def _has_raised(run: Run[Any]) -> bool:
    """Return whether a step of the run has raised or hung."""
    return bool(run.findings) and run.findings[0].invariant not in run.checker.invariants


def _cluster(config: Any) -> KubeConfig:
    cluster = cluster_config(config)
    assert cluster is not None
    return cluster
