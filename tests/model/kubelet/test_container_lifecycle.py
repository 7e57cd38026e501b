"""The containers of one pod: in which order they start, and when they are started again."""

from __future__ import annotations

import pytest
from attrs import evolve

from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.cluster.containers import ContainerCrashes, FinishContainer, StopContainer
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.containers import (
    BackOff,
    containers_to_start,
    next_back_off,
    remaining_backoff_seconds,
)
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.machines.container import EXIT_CODES_ANNOTATION, ContainerRun, mark_exited

INIT, SIDECAR = Container("init", "a:1"), Container("log", "b:1", restart_policy="Always")
MAIN = Container("main", "c:1")


def pod(policy: str = "Always", exit_codes: str = "0") -> Pod:
    notes = FrozenMap({EXIT_CODES_ANNOTATION: exit_codes})
    spec = PodSpec((MAIN,), "n1", restart_policy=policy, init_containers=(INIT, SIDECAR))
    return Pod(ObjectMeta("one", annotations=notes), spec)


def cluster_with_pod(of: Pod) -> ControlPlane:
    """A cluster with this pod on its only node, whose kubelet has taken it on."""
    config = KubeConfig((example_node("n1", "zone-a"),), objects=(of,))
    return KUBE.step(KUBE.start(config), CatchUp(kubelet_process_name("n1"))).state


def after_kubelet_sync(
    plane: ControlPlane, happens: type[FinishContainer | ContainerCrashes]
) -> ControlPlane:
    """The state after it has happened, and the kubelet has looked."""
    plane = KUBE.step(plane, happens("default/one")).state
    return KUBE.step(plane, CatchUp(kubelet_process_name("n1"))).state


def container_states(plane: ControlPlane) -> dict[str, str]:
    """What the API says of each container, and of the pod."""

    def word(of: ContainerStatus) -> str:
        said = of.state
        return said.waiting.reason if said.waiting else "runs" if said.running else "ended"

    status = plane.object("Pod", "default/one").status
    both = (*status.init_container_statuses, *status.container_statuses)
    return {each.name: word(each) for each in both} | {"pod": status.phase}


def test_init_containers_and_sidecars_start_before_main_containers() -> None:
    plane = cluster_with_pod(pod("Never"))
    waits = "PodInitializing"
    assert container_states(plane) == {
        "init": "runs",
        "log": waits,
        "main": waits,
        "pod": "Pending",
    }
    plane = after_kubelet_sync(plane, FinishContainer)
    assert container_states(plane) == {
        "init": "ended",
        "log": "runs",
        "main": "runs",
        "pod": "Running",
    }
    plane = after_kubelet_sync(plane, FinishContainer)
    assert container_states(plane) == {
        "init": "ended",
        "log": "runs",
        "main": "ended",
        "pod": "Running",
    }
    plane = after_kubelet_sync(plane, StopContainer)
    assert container_states(plane) == {
        "init": "ended",
        "log": "ended",
        "main": "ended",
        "pod": "Succeeded",
    }


def test_failed_init_container_fails_a_pod_with_restart_never() -> None:
    plane = after_kubelet_sync(cluster_with_pod(pod("Never", "1")), FinishContainer)
    assert container_states(plane)["pod"] == "Failed"


def test_second_crash_puts_the_container_in_crash_loop_backoff() -> None:
    alone = evolve(pod(), spec=evolve(pod().spec, init_containers=()))
    once = after_kubelet_sync(cluster_with_pod(alone), ContainerCrashes)
    assert container_states(once) == {"main": "runs", "pod": "Running"}
    assert container_states(after_kubelet_sync(once, ContainerCrashes)) == {
        "main": "CrashLoopBackOff",
        "pod": "Running",
    }


def test_backoff_doubles_to_five_minutes_and_resets_after_ten() -> None:
    known: BackOff | None = None
    waits, now = [], 0
    for _ in range(8):
        waits.append(remaining_backoff_seconds(known, now, now))
        now += waits[-1]
        known = next_back_off(known, now, now)
    assert waits == [0, 10, 20, 40, 80, 160, 300, 300]
    assert remaining_backoff_seconds(known, now + 601, now + 601) == 0


@pytest.mark.parametrize(
    ("policy", "code", "again"),
    [
        ("Always", 0, True),
        ("Always", 1, True),
        ("OnFailure", 0, False),
        ("OnFailure", 1, True),
        ("Never", 1, False),
    ],
)
def test_restart_policy_decides_whether_a_container_restarts(
    policy: str, code: int, again: bool
) -> None:
    runs = (mark_exited(ContainerRun("main"), code, 5),)
    assert bool(tuple(containers_to_start(pod(policy), runs))) == again
