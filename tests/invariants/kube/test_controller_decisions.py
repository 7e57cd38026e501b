"""Invariants of controller decisions report wrong decisions and accept correct ones.

Each controller is run by hand, once as it is and once with one of its small functions wrong.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest
from attrs import evolve

from tests.model.controllers.conftest import ControllerDriver
from tests.model.controllers.test_endpoint_slices import WEB
from tests.model.controllers.test_endpoint_slices import pod as endpoint
from tests.model.controllers.test_node_lifecycle import Cluster, pod_on
from wavetank.invariants.evaluation import run_monitor_step
from wavetank.invariants.invariant import declared_invariants
from wavetank.invariants.reference.apps.replica_set_expectations import (
    replicaset_deletes_only_surplus_pods,
)
from wavetank.invariants.reference.apps.replica_sets import replicaset_status_matches_cache
from wavetank.invariants.reference.lifecycle.nodes import (
    unreachable_node_is_tainted_and_evicted_on_time,
)
from wavetank.invariants.reference.networking.endpoint_slices import (
    endpointslice_endpoints_match_cached_pods,
)
from wavetank.invariants.reference.policy.disruption_budgets import (
    pdb_status_matches_cache,
)
from wavetank.invariants.reference.scheduler.placement import (
    scheduler_binds_only_to_nodes_passing_filters,
)
from wavetank.model.api.meta import ObjectMeta, OwnerReference
from wavetank.model.api.pod import Pod, PodSpec, PodStatus, with_ready_condition
from wavetank.model.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from wavetank.model.api.selectors import LabelSelector, Taint
from wavetank.model.api.workloads import ReplicaSet, ReplicaSetSpec
from wavetank.model.cluster.config import example_node
from wavetank.model.controllers import disruption, endpoint_slices, node_lifecycle, replica_set
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler import filters
from wavetank.model.scheduler.scheduler import SCHEDULER

LABELS = FrozenMap({"app": "web"})
Monitor = Callable[..., Any]


def violations_for(monitor: Monitor, controller: ControllerDriver) -> list[str]:
    """What the monitor says of all that the controller has done."""
    (invariant,) = (each for each in declared_invariants() if each.name == monitor.__name__)
    state, sentences = invariant.start, list[str]()
    for seen in controller.observed:
        if isinstance(seen, invariant.sees or ()):
            state = run_monitor_step(monitor(state, seen), sentences)
    return sentences


def node_loss_scenario() -> ControllerDriver:
    """Two nodes of five fall silent; when their pods have left, all are."""
    lifecycle = ControllerDriver(node_lifecycle.NODE_LIFECYCLE_CONTROLLER)
    cluster = Cluster(lifecycle, 5, pod_on("n1"), pod_on("n2", "db"))
    for seconds in (26, 26, 5, 5, 5, 5, 150, 150, 5):
        cluster.passes(seconds, "n3", "n4", "n5")
    for seconds in (26, 26, 5, 5, 10):
        cluster.passes(seconds)
    return lifecycle


def scale_down_scenario() -> ControllerDriver:
    """Of four pods one is not ready, one has ended; two are wanted."""
    controller = ControllerDriver(replica_set.REPLICA_SET_CONTROLLER)
    rs = ReplicaSet(ObjectMeta("web", uid="rs"), ReplicaSetSpec(2, LabelSelector(LABELS)))
    owner = (OwnerReference("ReplicaSet", "web", "rs"),)
    phases = {"a": "Running", "b": "Running", "c": "Running", "d": "Failed"}
    controller.sees(rs)
    for name, phase in phases.items():
        status = with_ready_condition(PodStatus(phase), name != "a", 0)
        metadata = ObjectMeta(name, uid=name, labels=LABELS, owner_references=owner)
        controller.sees(Pod(metadata, PodSpec(), status))
    controller.works()
    return controller


def pdb_scenario() -> ControllerDriver:
    """Two pods are guarded, one of them goes."""
    controller = ControllerDriver(disruption.DISRUPTION_CONTROLLER)
    spec = PodDisruptionBudgetSpec(LabelSelector(LABELS), min_available=1)
    controller.sees(PodDisruptionBudget(ObjectMeta("web", generation=1), spec))
    going = endpoint(2)
    controller.sees(endpoint(1), endpoint(3))
    controller.sees(evolve(going, metadata=evolve(going.metadata, deletion_timestamp=9)))
    controller.works()
    return controller


def service_endpoints_scenario() -> ControllerDriver:
    """One of them is on its way out."""
    controller, going = ControllerDriver(endpoint_slices.ENDPOINT_SLICE_CONTROLLER), endpoint(2)
    going = evolve(going, metadata=evolve(going.metadata, deletion_timestamp=9))
    controller.sees(example_node("n1", "zone-a"), WEB, endpoint(1), going)
    controller.works()
    return controller


def scheduling_scenario() -> ControllerDriver:
    """The first node is tainted, the other is not."""
    controller = ControllerDriver(SCHEDULER)
    node = example_node("n1", "zone-a")
    tainted = evolve(node, spec=evolve(node.spec, taints=(Taint("dedicated"),)))
    controller.sees(tainted, example_node("n2", "zone-b"), Pod(ObjectMeta("web", uid="web")))
    controller.works()
    return controller


SILENT = unreachable_node_is_tainted_and_evicted_on_time
WRONG: list[tuple[Monitor, Callable[[], ControllerDriver], Any, str, Any]] = [
    (SILENT, node_loss_scenario, node_lifecycle, "is_full_disruption", lambda states: False),
    (SILENT, node_loss_scenario, node_lifecycle, "is_full_disruption", lambda states: True),
    (SILENT, node_loss_scenario, node_lifecycle, "node_eviction_interval", lambda *zone: 0),
    (SILENT, node_loss_scenario, node_lifecycle, "node_eviction_interval", lambda *zone: None),
    (
        SILENT,
        node_loss_scenario,
        node_lifecycle,
        "due_eviction_keys",
        lambda evictions, now: tuple(evictions),
    ),
    (SILENT, node_loss_scenario, node_lifecycle, "due_eviction_keys", lambda evictions, now: ()),
    (
        SILENT,
        node_loss_scenario,
        node_lifecycle,
        "desired_node_taints",
        lambda node, now, **how: (),
    ),
    (
        replicaset_status_matches_cache,
        scale_down_scenario,
        replica_set,
        "is_available",
        lambda pod, seconds, now: True,
    ),
    (
        replicaset_deletes_only_surplus_pods,
        scale_down_scenario,
        replica_set,
        "pods_to_delete",
        lambda active, *how: active,
    ),
    (
        pdb_status_matches_cache,
        pdb_scenario,
        disruption,
        "is_deleting",
        lambda pod: False,
    ),
    (
        endpointslice_endpoints_match_cached_pods,
        service_endpoints_scenario,
        endpoint_slices,
        "is_deleting",
        lambda pod: False,
    ),
    (
        scheduler_binds_only_to_nodes_passing_filters,
        scheduling_scenario,
        filters,
        "filter_taint_toleration",
        lambda pod, info, snapshot: None,
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("monitor", "story", "module", "function", "wrong"),
    WRONG,
    ids=[f"{row[3]}-{number}" for number, row in enumerate(WRONG)],
)
def test_wrong_decision_is_reported(
    monkeypatch: pytest.MonkeyPatch,
    monitor: Monitor,
    story: Callable[[], ControllerDriver],
    module: Any,
    function: str,
    wrong: Any,
) -> None:
    assert violations_for(monitor, story()) == []
    monkeypatch.setattr(module, function, wrong)
    assert violations_for(monitor, story())
