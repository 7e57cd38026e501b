"""Memory and disk: limits, shortages, and who has to go."""

from __future__ import annotations

import pytest
from attrs import evolve

from tests.model.kubelet.scenes import KEY, NODE, container, node_scenario, pod
from wavetank.model.api.meta import condition
from wavetank.model.api.pod import Pod, ResourceRequirements
from wavetank.model.cluster.clock import PassUntilDue
from wavetank.model.cluster.config import GIB
from wavetank.model.cluster.failures import RefuseWrite
from wavetank.model.cluster.process_actions import Reconcile
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.kubelet.pressure import PodUsage, next_pod_to_evict
from wavetank.model.machines.behaviour import Behaviour

MIB = 1024**2


def pod_with_memory_limit(limit: int) -> Pod:
    resources = ResourceRequirements(limits=FrozenMap({"memory": limit}))
    return pod(container(resources=resources))


def test_a_container_is_killed_at_its_memory_limit_and_started_again() -> None:
    leaks = {"app:1": Behaviour(memory=50 * MIB, leaks=MIB)}
    now = node_scenario(pod_with_memory_limit(100 * MIB), leaks).until(50)
    assert now.status.restart_count == 0
    status = now.until(51).status.container_statuses[0]
    assert status.restart_count == 1
    assert (status.last_state.terminated.reason, status.last_state.terminated.exit_code) == (
        "OOMKilled",
        137,
    )


@pytest.mark.parametrize(
    ("does", "short"),
    [
        (Behaviour(leaks=100 * MIB), "MemoryPressure"),
        (Behaviour(writes=GIB), "DiskPressure"),
    ],
)
def test_node_under_pressure_sets_the_condition_and_evicts(does: Behaviour, short: str) -> None:
    capacity = NODE.status.allocatable.set("ephemeral-storage", 50 * GIB)
    node = evolve(NODE, status=evolve(NODE.status, capacity=capacity))
    now = node_scenario(pod(container()), {"app:1": does}, node=node).until(60)
    assert (now.status.phase, now.status.reason) == ("Failed", "Evicted")
    said = condition(now.plane.object("Node", "n1").status.conditions, short)
    assert said is not None
    assert said.status == "True"
    said = condition(now.until(400).plane.object("Node", "n1").status.conditions, short)
    assert said is not None
    assert said.status == "False"


@pytest.mark.parametrize(
    ("stops_in", "sigterm_exit_code", "code"), [(0, None, 137), (1, 0, 0), (1, 3, 3), (2, 0, 137)]
)
def test_evicted_pod_status_shows_terminated_containers(stops_in, sigterm_exit_code, code) -> None:
    does = Behaviour(leaks=100 * MIB, stops_in=stops_in, sigterm_exit_code=sigterm_exit_code)
    now = node_scenario(pod(container()), {"app:1": does}).until(60)
    outcome = ("Failed", "Evicted") if code else ("Succeeded", "")
    assert (now.status.phase, now.status.reason) == outcome
    assert "low on resource" in condition(now.status.conditions, "DisruptionTarget").message
    ended = now.status.container_statuses[0]
    assert not ended.ready
    assert ended.state.running is None
    assert ended.state.terminated is not None
    assert ended.state.terminated.exit_code == code


def test_evicted_pod_does_not_restart_if_its_status_update_fails() -> None:
    asks = ResourceRequirements(requests=FrozenMap({"memory": MIB}))
    now = node_scenario(
        pod(container(resources=asks)), {"app:1": Behaviour(leaks=100 * MIB)}
    ).until(40)
    kubelet = kubelet_process_name("n1")
    now = now.does(PassUntilDue(), Reconcile(kubelet, KEY), RefuseWrite(kubelet, KEY)).until(60)
    assert now.status.reason == "Evicted"
    assert now.status.container_statuses[0].state.terminated is not None


@pytest.mark.parametrize(
    ("usages", "goes"),
    [
        ({"a": PodUsage(5, 9, 0), "b": PodUsage(4, 3, 7)}, "b"),
        ({"a": PodUsage(5, 3, 0), "b": PodUsage(9, 3, 7)}, "a"),
        ({"a": PodUsage(5, 3, 0), "b": PodUsage(9, 3, 0)}, "b"),
        ({"a": PodUsage(5, 3, 2_000_000_000), "b": PodUsage(1, 3, 0)}, "b"),
        ({"a": PodUsage(5, 3, 2_000_000_000)}, None),
    ],
)
def test_eviction_order(usages: dict[str, PodUsage], goes: str | None) -> None:
    assert next_pod_to_evict(usages) == goes
