"""Invariants of controller decisions report wrong decisions and accept correct ones.

Each controller is run by hand, once as it is and once with one of its small functions wrong.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest
from attrs import evolve

from tests.model.controllers.conftest import Driven
from tests.model.controllers.test_endpoint_slices import WEB
from tests.model.controllers.test_endpoint_slices import pod as endpoint
from tests.model.controllers.test_node_lifecycle import Cluster, pod_on
from wavetank.invariants.evaluation import drain_generator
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
from wavetank.model.api.pod import Pod, PodSpec, PodStatus, with_ready
from wavetank.model.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from wavetank.model.api.selectors import LabelSelector, Taint
from wavetank.model.api.workloads import ReplicaSet, ReplicaSetSpec
from wavetank.model.cluster.config import example_node
from wavetank.model.controllers import disruption, node_lifecycle, replica_set
from wavetank.model.controllers import endpoint_slices as endpoints
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler import filters
from wavetank.model.scheduler.scheduler import SCHEDULER

LABELS = FrozenMap({"app": "web"})
Monitor = Callable[..., Any]


def said(monitor: Monitor, controller: Driven) -> list[str]:
    """What the monitor says of all that the controller has done."""
    (invariant,) = (each for each in declared_invariants() if each.name == monitor.__name__)
    state, sentences = invariant.start, list[str]()
    for seen in controller.observed:
        if isinstance(seen, invariant.sees or ()):
            state = drain_generator(monitor(state, seen), sentences)
    return sentences


def a_node_is_lost() -> Driven:
    """Two nodes of five fall silent; when their pods have left, all are."""
    lifecycle = Driven(node_lifecycle.NODE_LIFECYCLE)
    cluster = Cluster(lifecycle, 5, pod_on("n1"), pod_on("n2", "db"))
    for seconds in (26, 26, 5, 5, 5, 5, 150, 150, 5):
        cluster.passes(seconds, "n3", "n4", "n5")
    for seconds in (26, 26, 5, 5, 10):
        cluster.passes(seconds)
    return lifecycle


def a_replica_set_shrinks() -> Driven:
    """Of four pods one is not ready, one has ended; two are wanted."""
    controller = Driven(replica_set.REPLICA_SET)
    rs = ReplicaSet(ObjectMeta("web", uid="rs"), ReplicaSetSpec(2, LabelSelector(LABELS)))
    owner = (OwnerReference("ReplicaSet", "web", "rs"),)
    phases = {"a": "Running", "b": "Running", "c": "Running", "d": "Failed"}
    controller.sees(rs)
    for name, phase in phases.items():
        status = with_ready(PodStatus(phase), name != "a", 0)
        metadata = ObjectMeta(name, uid=name, labels=LABELS, owner_references=owner)
        controller.sees(Pod(metadata, PodSpec(), status))
    controller.works()
    return controller


def a_budget_is_counted() -> Driven:
    """Two pods are guarded, one of them goes."""
    controller = Driven(disruption.DISRUPTION)
    spec = PodDisruptionBudgetSpec(LabelSelector(LABELS), min_available=1)
    controller.sees(PodDisruptionBudget(ObjectMeta("web", generation=1), spec))
    going = endpoint(2)
    controller.sees(endpoint(1), endpoint(3))
    controller.sees(evolve(going, metadata=evolve(going.metadata, deletion_timestamp=9)))
    controller.works()
    return controller


def pods_are_behind_a_service() -> Driven:
    """One of them is on its way out."""
    controller, going = Driven(endpoints.ENDPOINTS), endpoint(2)
    going = evolve(going, metadata=evolve(going.metadata, deletion_timestamp=9))
    controller.sees(WEB, endpoint(1), going)
    controller.works()
    return controller


def a_pod_is_scheduled() -> Driven:
    """The first node is tainted, the other is not."""
    controller = Driven(SCHEDULER)
    node = example_node("n1", "zone-a")
    tainted = evolve(node, spec=evolve(node.spec, taints=(Taint("dedicated"),)))
    controller.sees(tainted, example_node("n2", "zone-b"), Pod(ObjectMeta("web", uid="web")))
    controller.works()
    return controller


SILENT = unreachable_node_is_tainted_and_evicted_on_time
WRONG: list[tuple[Monitor, Callable[[], Driven], Any, str, Any]] = [
    (SILENT, a_node_is_lost, node_lifecycle, "is_full_disruption", lambda states: False),
    (SILENT, a_node_is_lost, node_lifecycle, "is_full_disruption", lambda states: True),
    (SILENT, a_node_is_lost, node_lifecycle, "seconds_between", lambda *zone: 0),
    (SILENT, a_node_is_lost, node_lifecycle, "seconds_between", lambda *zone: None),
    (SILENT, a_node_is_lost, node_lifecycle, "overdue", lambda evictions, now: tuple(evictions)),
    (SILENT, a_node_is_lost, node_lifecycle, "overdue", lambda evictions, now: ()),
    (SILENT, a_node_is_lost, node_lifecycle, "taints_of", lambda node, now, **how: ()),
    (
        replicaset_status_matches_cache,
        a_replica_set_shrinks,
        replica_set,
        "is_available",
        lambda pod, seconds, now: True,
    ),
    (
        replicaset_deletes_only_surplus_pods,
        a_replica_set_shrinks,
        replica_set,
        "victims",
        lambda active, *how: active,
    ),
    (
        pdb_status_matches_cache,
        a_budget_is_counted,
        disruption,
        "is_deleting",
        lambda pod: False,
    ),
    (
        endpointslice_endpoints_match_cached_pods,
        pods_are_behind_a_service,
        endpoints,
        "is_deleting",
        lambda pod: False,
    ),
    (
        scheduler_binds_only_to_nodes_passing_filters,
        a_pod_is_scheduled,
        filters,
        "taint_toleration",
        lambda pod, info, snapshot: None,
    ),
]


@pytest.mark.parametrize(
    ("monitor", "story", "module", "function", "wrong"),
    WRONG,
    ids=[f"{row[3]}-{number}" for number, row in enumerate(WRONG)],
)
def test_a_wrong_decision_is_seen(
    monkeypatch: pytest.MonkeyPatch,
    monitor: Monitor,
    story: Callable[[], Driven],
    module: Any,
    function: str,
    wrong: Any,
) -> None:
    assert said(monitor, story()) == []
    monkeypatch.setattr(module, function, wrong)
    assert said(monitor, story())
