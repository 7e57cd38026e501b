"""How a pod stops: hooks first, then SIGTERM, at last SIGKILL; sidecars after the others."""

from __future__ import annotations

import pytest

from tests.model.kubelet.scenes import KEY, NodeScenario, container, node_scenario, pod
from wavetank.model.api.pod import Container
from wavetank.model.apiserver.requests import Delete
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.containers import StopContainer
from wavetank.model.kubelet.hooks import hook_seconds
from wavetank.model.machines.behaviour import Behaviour


def container_with_prestop_sleep(seconds: int) -> Container:
    return container(lifecycle={"preStop": {"sleep": {"seconds": seconds}}})


@pytest.mark.parametrize(
    ("hook", "seconds"),
    [
        ({"sleep": {"seconds": 7}}, 7),
        ({"exec": {"command": ["sh", "-c", "nginx -s quit; sleep 15"]}}, 15),
        ({"httpGet": {"port": 80}}, 3),
    ],
)
def test_hook_duration_comes_from_the_hook_or_container_behaviour(
    hook: dict[str, object], seconds: int
) -> None:
    of = container(lifecycle={"preStop": hook})
    assert hook_seconds(of, "preStop", Behaviour(hook_takes=3)) == seconds


def after_pod_deletion(now: NodeScenario) -> NodeScenario:
    """The scene after somebody has asked for the pod's deletion."""
    return now.asks(Delete("Pod", KEY)).kubelet_looks()


def pod_removal_time(now: NodeScenario, most: int = 100) -> int:
    """The second at which the pod's object is gone."""
    return next(at for at in range(most) if now.until(at).plane.object("Pod", KEY) is None)


@pytest.mark.parametrize(
    ("hook", "stops_in", "grace", "gone"),
    [
        (0, 0, 30, 0),
        (0, 4, 30, 4),
        (10, 4, 30, 14),
        (0, None, 30, 30),
        (10, None, 30, 30),
        (40, 1, 30, 31),
        (40, None, 30, 32),
    ],
)
def test_a_pod_is_gone_when_it_has_stopped_or_its_grace_period_is_over(
    hook: int, stops_in: int | None, grace: int, gone: int
) -> None:
    spec = pod(container_with_prestop_sleep(hook), termination_grace_period_seconds=grace)
    now = node_scenario(spec, {"app:1": Behaviour(stops_in=stops_in)}).kubelet_looks()
    assert pod_removal_time(after_pod_deletion(now)) == gone


def test_sidecars_stop_last_in_reverse_order() -> None:
    sidecars = tuple(container(name, "log:1", restart_policy="Always") for name in ("a", "b"))
    spec = pod(container(), init_containers=sidecars)
    behaviours = {"app:1": Behaviour(stops_in=5), "log:1": Behaviour(stops_in=3)}
    now = after_pod_deletion(node_scenario(spec, behaviours).kubelet_looks())
    running = {
        at: [run.name for run in now.until(at).runs.containers if run.state == "running"]
        for at in (4, 5, 7, 8, 10)
    }
    assert running == {4: ["a", "b", "main"], 5: ["a", "b"], 7: ["a", "b"], 8: ["a"], 10: ["a"]}
    assert now.until(11).plane.object("Pod", KEY) is None


def test_unscripted_container_can_stop_after_its_prestop_hook() -> None:
    now = after_pod_deletion(node_scenario(pod(container_with_prestop_sleep(10))).kubelet_looks())
    assert KUBE.why_not(now.plane, StopContainer(KEY)) is not None
    assert KUBE.why_not(now.until(10).plane, StopContainer(KEY)) is None


def test_a_container_is_not_ready_before_its_post_start_hook_is_over() -> None:
    slow = container(lifecycle={"postStart": {"sleep": {"seconds": 7}}})
    now = node_scenario(pod(slow), {"app:1": Behaviour()})
    assert [now.until(at).status.ready for at in (6, 7)] == [False, True]
