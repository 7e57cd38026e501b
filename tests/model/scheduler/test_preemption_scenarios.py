"""A cluster without room: who is more important gets in, and who has to go comes back later."""

from __future__ import annotations

from wavetank.core.defects.kube.f11_cascade import HIGH, full_cluster_config
from wavetank.core.variants.kube import deployment_with_priority
from wavetank.model.api.meta import condition, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.assembled.fair_round import fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import web_deployment
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.process_actions import CatchUp, Restart
from wavetank.model.cluster.users import Apply
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.scheduler.scheduler import SCHEDULER

FULL = full_cluster_config(
    {"n1": 500},
    (HIGH, web_deployment(1)),
    deployment_with_priority("db", "high", 500),
    faults=FrozenMap({"crash process": 1}),
)


def after(plane: ControlPlane, *actions: Action) -> ControlPlane:
    for action in actions:
        plane = KUBE.step(plane, action).world
    return plane


def room_is_made() -> ControlPlane:
    """An important pod has come; the one that has to go for it was told to."""
    work = (CatchUp(name) for name in ("deployment-controller", "replicaset-controller"))
    return after(KUBE.start(FULL), Apply("Deployment default/db"), *work, CatchUp(SCHEDULER.name))


def pods(plane: ControlPlane) -> dict[str, Pod]:
    return {key_of(pod).partition("/")[2]: pod for pod in plane.objects("Pod")}


def test_a_victim_is_told_why_and_given_its_time() -> None:
    there = pods(room_is_made())
    assert there["db-1-1"].status.nominated_node_name == "n1"
    assert not there["db-1-1"].spec.node_name
    victim = there["web-1-1"]
    assert is_deleting(victim)
    told = condition(victim.status.conditions, "DisruptionTarget")
    assert told is not None and told.reason == "PreemptionByScheduler"


def test_it_gets_in_when_the_victim_is_gone_and_the_successor_waits() -> None:
    plane = room_is_made()
    for _ in range(2):
        plane = fair_round(KUBE, plane)
    there = pods(plane)
    assert there["db-1-1"].spec.node_name == "n1"
    assert not there["db-1-1"].status.nominated_node_name
    assert not there["web-1-2"].spec.node_name


def test_a_scheduler_that_starts_anew_knows_the_room_from_the_status() -> None:
    name = SCHEDULER.name
    plane = after(room_is_made(), Crash(name), Restart(name), CatchUp(name))
    nominated = plane.processes[name].memory.nominated
    assert {key: each.node_name for key, each in nominated.items()} == {"default/db-1-1": "n1"}
