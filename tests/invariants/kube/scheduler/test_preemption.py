"""The preemption invariants, on actual decisions and on wrong variants of them."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest
from attrs import evolve

from tests.model.controllers.conftest import ControllerDriver, success_response
from wavetank.invariants.evaluation import run_monitor_step
from wavetank.invariants.reference.scheduler.preemption import (
    preemption_picks_lowest_cost_node,
    preemption_reserves_freed_capacity,
    preemption_selects_lower_priority_victims_in_cache,
    preemption_victims_are_sufficient_and_minimal,
)
from wavetank.invariants.reference.scheduler.preemption_cascades import (
    PreemptionCascade,
    preemption_chain_bounded_by_priority_levels,
)
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec, PodStatus, ResourceRequirements
from wavetank.model.api.policy import (
    PodDisruptionBudget,
    PodDisruptionBudgetSpec,
    PodDisruptionBudgetStatus,
)
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.apiserver.requests import Get, Request, Response
from wavetank.model.client.observed import Asked, MakesRoom, ReconcileBegan
from wavetank.model.cluster.config import example_node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler import preemption_executor
from wavetank.model.scheduler.scheduler import SCHEDULER
from wavetank.model.semantic_types import Uid


def pod(name: str, node: str, priority: int, cpu: int, since: int = 0) -> Pod:
    asked = ResourceRequirements(FrozenMap({"cpu": cpu}))
    spec = PodSpec((Container("main", "web:1", asked),), node, priority=priority)
    status = PodStatus("Running", start_time=since) if node else PodStatus()
    return Pod(ObjectMeta(name, uid=Uid(name), labels=FrozenMap({"app": name})), spec, status)


def run_scheduler(scheduler: ControllerDriver) -> None:
    """It does what there is to do; the API server has what it has."""

    def answered(request: Request) -> Response:
        if not isinstance(request, Get):
            return success_response(request)
        found = scheduler.objects[request.kind].get(request.key)
        return Response(404) if found is None else Response(obj=found)

    scheduler.works(answered)


def preemption_scenario() -> ControllerDriver:
    """``late`` needs 1,200 of 2,000 millicores; ``guarded`` has a budget that can spare nobody."""
    scheduler = ControllerDriver(SCHEDULER)
    budget = PodDisruptionBudget(
        ObjectMeta("guarded"),
        PodDisruptionBudgetSpec(LabelSelector(FrozenMap({"app": "guarded"})), min_available=1),
        PodDisruptionBudgetStatus(disruptions_allowed=0),
    )
    scheduler.sees(
        *(example_node(name, "zone-a") for name in ("n1", "n2", "n3")),
        budget,
        pod("small", "n1", 1, 300, since=5),
        pod("large", "n1", 1, 1200),
        pod("guarded", "n2", 0, 1500),
        pod("equal", "n3", 10, 1500),
        pod("late", "", 10, 1200),
    )
    run_scheduler(scheduler)
    return scheduler


STORY = preemption_scenario()
(MADE,) = (seen for seen in STORY.observed if isinstance(seen, MakesRoom))


def test_the_least_important_pods_go_and_no_budget_is_broken() -> None:
    assert (MADE.node, MADE.victims) == ("n1", ("default/large",))


WRONG: list[tuple[Any, dict[str, Any], str]] = [
    (
        preemption_selects_lower_priority_victims_in_cache,
        {"node": "n3", "victims": ("default/equal",)},
        "victim default/equal does not have a lower priority",
    ),
    (
        preemption_victims_are_sufficient_and_minimal,
        {"victims": ("default/small",)},
        "had insufficient resources",
    ),
    (
        preemption_victims_are_sufficient_and_minimal,
        {"victims": ("default/large", "default/small")},
        "would fit without evicting pod default/small",
    ),
    (
        preemption_picks_lowest_cost_node,
        {"node": "n2", "victims": ("default/guarded",)},
        "preempting on node n1 is cheaper",
    ),
]


@pytest.mark.parametrize(
    ("monitor", "wrong", "words"), WRONG, ids=[f"{row[0].__name__}-{row[2]}" for row in WRONG]
)
def test_wrong_preemption_choice_is_reported(
    monitor: Callable[..., Any], wrong: dict[str, Any], words: str
) -> None:
    sentences: list[str] = []
    run_monitor_step(monitor(None, MADE), sentences)
    assert sentences == []
    run_monitor_step(monitor(None, evolve(MADE, **wrong)), sentences)
    assert words in "; ".join(sentences)


@pytest.mark.parametrize("remembers", [True, False])
def test_no_pod_is_bound_into_a_nominated_pods_capacity(
    monkeypatch: pytest.MonkeyPatch, remembers: bool
) -> None:
    """Its victim has left, it is in back-off, and the victim's successor is tried first."""
    if not remembers:
        monkeypatch.setattr(
            preemption_executor, "record_early_nomination", lambda memory, *room: memory
        )
    scheduler = preemption_scenario()
    scheduler.sees(pod("successor", "", 1, 1200))
    scheduler.misses(pod("large", "n1", 1, 1200))
    scheduler.process = evolve(scheduler.process, queue=("default/successor",))
    run_scheduler(scheduler)
    sentences: list[str] = []
    rooms: Any = FrozenMap()
    for seen in scheduler.observed:
        if isinstance(seen, MakesRoom | ReconcileBegan | Asked):
            rooms = run_monitor_step(preemption_reserves_freed_capacity(rooms, seen), sentences)
    words = (
        "bind Pod default/successor to node n1, which takes capacity that preemption freed for the "
        "nominated pod default/late"
    )
    assert (words in "; ".join(sentences)) is not remembers


def test_preemption_cascade_without_falling_priority_is_reported() -> None:
    """Two pods of one priority that drive each other out would never come to an end."""
    there = evolve(MADE, pod="default/small", victims=("default/large",))
    back = evolve(MADE, pod="default/large", victims=("default/small",))
    sentences: list[str] = []
    so_far = run_monitor_step(
        preemption_chain_bounded_by_priority_levels(PreemptionCascade(), there), sentences
    )
    assert sentences == []
    run_monitor_step(preemption_chain_bounded_by_priority_levels(so_far, back), sentences)
    assert "this is preemption 2 in a chain" in "; ".join(sentences)
