"""The worker nodes of a plain test: their manifests, their faults, and the recorder's events."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from tools.real_control_plane import steps
from tools.real_control_plane.scenario import Scenario
from tools.real_control_plane.workload import deployment
from tools.real_nodes.scenario import Json
from wavetank.stateful import FullMachine


def manifests_of(scenario: Scenario) -> list[Json]:
    """The recorder's Nodes have no zone, so the node lifecycle controller takes them for one."""
    if not scenario.nodes:
        return [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}}]
    nodes = [_node(f"n{number}") for number in scenario.node_numbers]
    return [*nodes, deployment(scenario.nodes, scenario.toleration_seconds)]


def _node(name: str) -> Json:
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
        "status": {"allocatable": {"cpu": "2", "memory": "4Gi", "pods": "110"}},
    }


class SimulatedNodes:
    def __init__(
        self, cluster: FullMachine, nodes: tuple[int, ...], note: Callable[[str], None]
    ) -> None:
        self._cluster = cluster
        self._names = [f"n{node}" for node in nodes]
        self._note = note
        self._not_ready: set[str] = set()
        self._starts = self._container_starts()
        self._requests: list[Callable[[], bool]] = []

    def scale(self, replicas: int) -> None:
        self._requests.append(partial(self._cluster.kubectl.scale, "web", replicas))

    def send_requests(self) -> None:
        """Wait until kubectl has a working API server, because no probe runs while it hangs."""
        if not self._requests:
            return
        server = self._cluster.state.api_server_of("kubectl")
        if self._cluster.api_client(server).is_ready():
            self._requests = [request for request in self._requests if not request()]

    def play(self, step: steps.NodeStep) -> None:
        cluster, name = self._cluster, f"n{step.node}"
        match step:
            case steps.CrashContainer():
                for pod in self._pods_on(name):
                    if cluster.inject("container_crashes", pod):
                        self._note(f"the container on {name} gets SIGKILL")
            case steps.PowerOffNode():
                assert cluster.inject("crash_node", name)
            case steps.CutNode():
                assert cluster.inject("cut_node", name)
            case steps.HealNode():
                assert cluster.heal("cut_node", name)
            case steps.DeletePod():
                pod = cluster.state.plane.object("Pod", self._pods_on(name)[0])
                self._requests.append(partial(cluster.kubectl.delete, pod))
            case _:
                raise NotImplementedError(step)

    def observe(self) -> None:
        """Note each change of a Node's readiness, and each start of a container."""
        for name in self._names:
            conditions = self._cluster.state.plane.object("Node", name).status.conditions
            is_ready = any(each.type == "Ready" and each.status == "True" for each in conditions)
            if is_ready == (name in self._not_ready):
                self._not_ready ^= {name}
                self._note(f"{name} is {'Ready' if is_ready else 'NotReady'}")
        for name, *_ in sorted(self._container_starts() - self._starts):
            self._note(f"the container on {name} starts")
        self._starts |= self._container_starts()

    def are_ready(self) -> bool:
        return not any(map(self._cluster.state.has_power, self._not_ready))

    def _pods_on(self, name: str) -> list[str]:
        return [sandbox.key for sandbox in self._cluster.state.plane.machine(name).pods.values()]

    def _container_starts(self) -> set[tuple[str, str, int]]:
        return {
            (name, sandbox.uid, container.restarts)
            for name in self._names
            for sandbox in self._cluster.state.plane.machine(name).pods.values()
            for container in sandbox.containers
            if container.state == "running"
        }
