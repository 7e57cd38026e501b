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
from wavetank.model.kubelet.containers import BackOff, next_back_off, seconds_to_wait, to_start
from wavetank.model.kubelet.kubelet import kubelet_of
from wavetank.model.machines.container import EXIT_CODES, ContainerRun, ended

INIT, SIDECAR = Container("init", "a:1"), Container("log", "b:1", restart_policy="Always")
MAIN = Container("main", "c:1")


def pod(policy: str = "Always", exit_codes: str = "0") -> Pod:
    notes = FrozenMap({EXIT_CODES: exit_codes})
    spec = PodSpec((MAIN,), "n1", restart_policy=policy, init_containers=(INIT, SIDECAR))
    return Pod(ObjectMeta("one", annotations=notes), spec)


def started(of: Pod) -> ControlPlane:
    """A world with this pod on its only node, whose kubelet has taken it on."""
    config = KubeConfig((example_node("n1", "zone-a"),), objects=(of,))
    return KUBE.step(KUBE.start(config), CatchUp(kubelet_of("n1"))).world


def after(plane: ControlPlane, happens: type[FinishContainer | ContainerCrashes]) -> ControlPlane:
    """The world after it has happened, and the kubelet has looked."""
    plane = KUBE.step(plane, happens("default/one")).world
    return KUBE.step(plane, CatchUp(kubelet_of("n1"))).world


def states(plane: ControlPlane) -> dict[str, str]:
    """What the API says of each container, and of the pod."""

    def word(of: ContainerStatus) -> str:
        said = of.state
        return said.waiting.reason if said.waiting else "runs" if said.running else "ended"

    status = plane.object("Pod", "default/one").status
    both = (*status.init_container_statuses, *status.container_statuses)
    return {each.name: word(each) for each in both} | {"pod": status.phase}


def test_init_containers_run_first_sidecars_go_on_and_then_come_the_others() -> None:
    plane = started(pod("Never"))
    waits = "PodInitializing"
    assert states(plane) == {"init": "runs", "log": waits, "main": waits, "pod": "Pending"}
    plane = after(plane, FinishContainer)
    assert states(plane) == {"init": "ended", "log": "runs", "main": "runs", "pod": "Running"}
    plane = after(plane, FinishContainer)
    assert states(plane) == {"init": "ended", "log": "runs", "main": "ended", "pod": "Running"}
    plane = after(plane, StopContainer)
    assert states(plane) == {"init": "ended", "log": "ended", "main": "ended", "pod": "Succeeded"}


def test_a_failed_init_container_ends_a_pod_that_is_never_started_again() -> None:
    plane = after(started(pod("Never", "1")), FinishContainer)
    assert states(plane)["pod"] == "Failed"


def test_a_container_that_crashes_again_waits() -> None:
    alone = evolve(pod(), spec=evolve(pod().spec, init_containers=()))
    once = after(started(alone), ContainerCrashes)
    assert states(once) == {"main": "runs", "pod": "Running"}
    assert states(after(once, ContainerCrashes)) == {"main": "CrashLoopBackOff", "pod": "Running"}


def test_the_wait_doubles_up_to_five_minutes_and_is_forgotten_after_ten_good_ones() -> None:
    known: BackOff | None = None
    waits, now = [], 0
    for _ in range(8):
        waits.append(seconds_to_wait(known, now, now))
        now += waits[-1]
        known = next_back_off(known, now, now)
    assert waits == [0, 10, 20, 40, 80, 160, 300, 300]
    assert seconds_to_wait(known, now + 601, now + 601) == 0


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
def test_whether_a_container_is_started_again_is_up_to_the_restart_policy(
    policy: str, code: int, again: bool
) -> None:
    runs = (ended(ContainerRun("main"), code, 5),)
    assert bool(tuple(to_start(pod(policy), runs))) == again
