"""Evictions: the budget is asked, spent, and only then the pod goes."""

from __future__ import annotations

from attrs import evolve

from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec, PodStatus, with_ready_condition
from wavetank.model.api.policy import (
    PodDisruptionBudget,
    PodDisruptionBudgetSpec,
    PodDisruptionBudgetStatus,
)
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.apiserver.atomic_runner import (
    HandlerProgress,
    handle_atomically,
    run_through_next_write,
)
from wavetank.model.apiserver.requests import Bind, Create, Delete, Evict, Get, UpdateStatus
from wavetank.model.apiserver.server import handle_basic_request
from wavetank.model.apiserver.transaction import IdGenerator
from wavetank.model.apiserver.watch_cache import WatchCache
from wavetank.model.etcd.mvcc import Store
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import SuspendedProgram, start_program

WEB = FrozenMap({"app": "web"})
GUARD = PodDisruptionBudget(
    ObjectMeta("guard"), PodDisruptionBudgetSpec(LabelSelector(WEB), min_available=1)
)


def store_with(allowed: int, observed: int = 1, ready: bool = True) -> tuple[Store, IdGenerator]:
    """A running pod under a budget that allows so many disruptions."""
    status = PodDisruptionBudgetStatus(observed, 2, 1, 2, allowed)
    store, mint = Store(), IdGenerator()
    pod = Pod(ObjectMeta("web-1", labels=WEB), PodSpec((Container("web", "web:1"),)))
    for request in (
        Create(pod),
        Bind("default/web-1", "n1"),
        UpdateStatus(evolve(pod, status=with_ready_condition(PodStatus("Running"), ready, 0))),
        Create(GUARD),
        UpdateStatus(evolve(GUARD, status=status)),
    ):
        store, mint, response = handle_atomically(store, mint, request, 0)
        assert response.ok, response
    return store, mint


def test_an_eviction_spends_the_budget_and_deletes_the_pod() -> None:
    store, mint, response = handle_atomically(*store_with(allowed=1), Evict("default/web-1"), 7)
    assert response.ok
    assert response.obj.metadata.deletion_timestamp == 37
    _, _, guard = handle_atomically(store, mint, Get("PodDisruptionBudget", "default/guard"), 7)
    assert guard.obj.status.disruptions_allowed == 0
    assert guard.obj.status.disrupted_pods == FrozenMap({"web-1": 7})


def test_between_spending_and_deleting_the_server_can_die() -> None:
    store, mint = store_with(allowed=1)
    begun = HandlerProgress(start_program(handle_basic_request, Evict("default/web-1"), 7), mint)
    store, handled = run_through_next_write(store, WatchCache(), begun)
    assert isinstance(handled.running, SuspendedProgram)
    _, _, guard = handle_atomically(store, mint, Get("PodDisruptionBudget", "default/guard"), 7)
    _, _, pod = handle_atomically(store, mint, Get("Pod", "default/web-1"), 7)
    assert guard.obj.status.disruptions_allowed == 0
    assert pod.obj.metadata.deletion_timestamp is None


def test_a_spent_budget_refuses() -> None:
    _, _, response = handle_atomically(*store_with(allowed=0), Evict("default/web-1"), 7)
    assert (response.code, response.reason) == (429, "TooManyRequests")


def test_budget_with_an_unobserved_generation_refuses_eviction() -> None:
    _, _, response = handle_atomically(
        *store_with(allowed=1, observed=0), Evict("default/web-1"), 7
    )
    assert response.code == 429


def test_an_unready_pod_may_go_while_enough_others_are_healthy() -> None:
    store, mint = store_with(allowed=0, ready=False)
    assert handle_atomically(store, mint, Evict("default/web-1"), 7)[2].ok


def test_two_budgets_over_one_pod_are_an_error() -> None:
    store, mint = store_with(allowed=1)
    second = evolve(GUARD, metadata=ObjectMeta("second"))
    store, mint, _ = handle_atomically(store, mint, Create(second), 0)
    assert handle_atomically(store, mint, Evict("default/web-1"), 7)[2].code == 500


def test_a_pod_without_a_budget_is_simply_deleted() -> None:
    store, mint = store_with(allowed=0)
    store, mint, _ = handle_atomically(
        store, mint, Delete("PodDisruptionBudget", "default/guard"), 0
    )
    assert handle_atomically(store, mint, Evict("default/web-1"), 7)[2].ok
