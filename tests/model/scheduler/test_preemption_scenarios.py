"""A cluster without room: who is more important gets in, and who has to go comes back later."""

from __future__ import annotations

import pytest
from attrs import evolve

from wavetank import is_condition_true
from wavetank.core.defects.kube.f11_cascade import HIGH, full_cluster_config
from wavetank.core.variants.kube import deployment_with_priority
from wavetank.model.api.meta import condition, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.flags import TERMINATING_VICTIMS_FLAG
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import web_deployment
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.process_actions import CatchUp, Restart
from wavetank.model.cluster.users import Apply, DeletePod
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.scheduler.scheduler import SCHEDULER

FULL = full_cluster_config(
    {"n1": 500},
    (HIGH, web_deployment(1)),
    deployment_with_priority("db", "high", 500),
    faults=FrozenMap({"crash process": 1}),
)


def after_actions(plane: ControlPlane, *actions: Action) -> ControlPlane:
    for action in actions:
        plane = KUBE.step(plane, action).state
    return plane


def cluster_after_preemption() -> ControlPlane:
    """A high-priority pod has arrived, and its victim is being deleted."""
    work = (CatchUp(name) for name in ("deployment-controller", "replicaset-controller"))
    return after_actions(
        KUBE.start(FULL), Apply("Deployment default/db"), *work, CatchUp(SCHEDULER.name)
    )


def pods_by_name(plane: ControlPlane) -> dict[str, Pod]:
    return {key_of(pod).partition("/")[2]: pod for pod in plane.objects("Pod")}


def test_victim_gets_a_disruption_condition_and_its_grace_period() -> None:
    there = pods_by_name(cluster_after_preemption())
    assert there["db-1-1"].status.nominated_node_name == "n1"
    assert not there["db-1-1"].spec.node_name
    victim = there["web-1-1"]
    assert is_deleting(victim)
    reported = condition(victim.status.conditions, "DisruptionTarget")
    assert reported is not None and reported.reason == "PreemptionByScheduler"


def test_preemptor_binds_after_victim_is_gone_and_replacement_waits() -> None:
    plane = cluster_after_preemption()
    for _ in range(2):
        plane = run_fair_round(KUBE, plane)
    there = pods_by_name(plane)
    assert there["db-1-1"].spec.node_name == "n1"
    assert not there["db-1-1"].status.nominated_node_name
    assert not there["web-1-2"].spec.node_name


def test_restarted_scheduler_restores_nominated_nodes_from_status() -> None:
    name = SCHEDULER.name
    plane = after_actions(cluster_after_preemption(), Crash(name), Restart(name), CatchUp(name))
    nominated = plane.processes[name].memory.nominated
    assert {key: each.node_name for key, each in nominated.items()} == {"default/db-1-1": "n1"}


@pytest.mark.parametrize(
    ("flags", "is_marked"), [({}, False), ({TERMINATING_VICTIMS_FLAG: 1}, True)]
)
def test_terminating_victim_is_marked_only_as_of_1_34(flags, is_marked) -> None:
    start = KUBE.start(evolve(FULL, flags=FrozenMap(flags), max_user_operations=2))
    plane = after_actions(
        start,
        DeletePod("default/web-1-1"),
        Apply("Deployment default/db"),
        *map(CatchUp, ("kubectl", "deployment-controller", "replicaset-controller", "scheduler")),
    )
    pods = pods_by_name(plane)
    assert pods["db-1-1"].status.nominated_node_name == "n1"
    assert is_condition_true(pods["web-1-1"].status.conditions, "DisruptionTarget") == is_marked
