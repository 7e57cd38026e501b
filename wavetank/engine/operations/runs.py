"""Starts a cluster, and plays one routine operation on it until every claim is decided."""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterator, Sequence
from functools import cache, partial
from itertools import count
from typing import Any

from attrs import evolve

from wavetank.core.extensions import invariants_for
from wavetank.core.runs.recovery import run_recovery_phase
from wavetank.core.runs.run import Run, remember_initial_state
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.runs.step_failures import IMPLICIT_INVARIANTS, hang_watchdog
from wavetank.engine.client import SearchBudget
from wavetank.engine.cluster_client import ClusterClient
from wavetank.engine.operations.plans import (
    MAX_NODES_PER_OPERATION,
    OperationKind,
    RoutineOperation,
    find_single_pod_services,
)
from wavetank.engine.setup import Setup
from wavetank.invariants.checker import Checker
from wavetank.invariants.operations.object_intent import is_checked_in_isolation
from wavetank.manifests.inventory.workloads import kind_and_key_of, representative_pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.selectors import matches
from wavetank.model.assembled.warm_start import warms_up_by_own_rounds
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.interface import Model
from wavetank.search.assumptions.assumptions import LUCKIEST
from wavetank.search.timelines.target import TimelineTarget, Violated

MAX_WARM_UP_ROUNDS = 20
"""The number of fair rounds after which a cluster that has not converged is used as it is."""

MAX_OUTAGE_RERUNS = 3
"""The most reruns of an operation without the Services that failed, to find further ones."""


def build_operations_checker(model: Model[Any], builtin_only: bool = False) -> Checker[Any]:
    """Return a checker for the invariants that apply to every routine operation."""
    invariants = [inv for inv in invariants_for(model) if not is_checked_in_isolation(inv)]
    if builtin_only:
        invariants = [inv for inv in invariants if inv.check.__module__.startswith("wavetank.")]
    return Checker.of(model, invariants)


class OperationPlayer:
    """Plays operations. ``blamed`` returns the objects that a failed run names, by kind and key."""

    def __init__(self, blamed: Callable[[Run[Any]], Collection[str]]) -> None:
        self._blamed = blamed
        self._without_services = cache(_without_services)

    def converge(
        self, config: KubeConfig, checker: Checker[Any], on_failure: Callable[[Run[Any]], None]
    ) -> KubeConfig | None:
        """Return the configuration that starts converged, or None if a controller raises or hangs.

        A workload that never becomes ready is reported and removed, so that it hides no other
        failure.
        """
        config = evolve(
            config,
            warm_up=0,
            max_user_operations=MAX_NODES_PER_OPERATION,
            rare_user_operations=True,
        )
        while True:
            run = Run(checker.model, config, checker)
            warm = settle_and_warm_up(run)
            if not run.findings:
                break
            if run.findings[0].invariant in IMPLICIT_INVARIANTS:
                return None
            on_failure(run)
            stuck = self._blamed(run)
            remaining = tuple(obj for obj in config.objects if kind_and_key_of(obj) not in stuck)
            if len(remaining) == len(config.objects):
                break
            config = evolve(config, objects=_without_orphaned_budgets(remaining, config, stuck))
        return warm

    def failing_runs(self, start: Run[Any], plan: RoutineOperation) -> Iterator[Run[Any]]:
        """Play one operation, and yield the runs that violate a claim.

        A violation ends a run and may hide others, so it is repeated without the failed Service or
        claim.
        """
        for attempt in count():
            client = ClusterClient(Setup(start, StepCache()), SearchBudget(0, max_disturbances=1))
            with hang_watchdog():  # a worker process inherits no timer
                failure = client.play(partial(_play_operation, plan), StepCache(), LUCKIEST)
            if failure is None or (run := failure.run).findings[0].invariant in IMPLICIT_INVARIANTS:
                return
            yield run
            if run.recovery is not None or plan.kind is OperationKind.DRAINS:
                return
            services = {name for name in self._blamed(run) if name.startswith("Service ")}
            if services and plan.kind is not OperationKind.ROLLOUT and attempt < MAX_OUTAGE_RERUNS:
                start = self._without_services(
                    start, frozenset(services | find_single_pod_services(start.state))
                )
            else:
                others = (e for e in start.checker.invariants if e is not run.findings[0].invariant)
                start = Run(start.model, start.config, Checker.of(start.model, others))


def settle_and_warm_up(run: Run[Any]) -> KubeConfig:
    """Settle a new run that has no warm-up. Return its configuration with those rounds as one."""
    config: KubeConfig = run.config
    states = _settle(run)
    rounds = MAX_WARM_UP_ROUNDS if run.recovery is None or run.findings else run.recovery.rounds
    warm = evolve(config, warm_up=rounds)
    if rounds < len(states) and warms_up_by_own_rounds(run.model, states[:rounds]):
        remember_initial_state(run.model, warm, evolve(states[rounds], config=warm))
    return warm


def _settle(run: Run[Any]) -> list[Any]:
    """Settle a run. Return its state before the first round, and after each complete round."""
    states = [run.state]
    recovery = run_recovery_phase(
        run.checker, run.readings, run.state, lambda _, state: states.append(state)
    )
    run.end_with(recovery)
    return [states[end] for end in (0, *recovery.round_ends[: recovery.rounds])]


def _without_services(start: Run[Any], names: frozenset[str]) -> Run[Any]:
    """Return the same cluster without these Services, whose outage would hide others."""
    rest = tuple(obj for obj in start.config.objects if kind_and_key_of(obj) not in names)
    return Run(start.model, evolve(start.config, objects=rest), start.checker)


def _play_operation(plan: RoutineOperation, target: TimelineTarget) -> None:
    if target.run.follow(plan.actions):
        raise Violated
    target.finish(is_single=True)


def _without_orphaned_budgets(
    objects: Sequence[Any], config: KubeConfig, removed: Container[str]
) -> tuple[Any, ...]:
    """Drop the budgets that select removed workloads, which would block drains for that alone."""
    pods = [
        pod
        for obj in config.objects
        if kind_and_key_of(obj) in removed and (pod := representative_pod(obj))
    ]
    return tuple(
        obj
        for obj in objects
        if not isinstance(obj, PodDisruptionBudget)
        or not any(
            pod.metadata.namespace == obj.metadata.namespace
            and matches(obj.spec.selector, pod.metadata.labels)
            for pod in pods
        )
    )
