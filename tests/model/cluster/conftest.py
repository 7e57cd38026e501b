"""A small port for these tests: two controllers of a few lines over the real control plane."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve

from wavetank.model.api.meta import ObjectMeta, OwnerReference, is_deleting
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import Deployment
from wavetank.model.apiserver.requests import Bind, Create
from wavetank.model.assembled.kube import kube_model
from wavetank.model.client.controller import controller
from wavetank.model.client.effects import Reconciling
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.controller_registry import ControllerRegistry
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.interface import Action, Model, Observation


def reconcile_pod_count(view: View, key: str) -> Reconciling:
    """As many pods as the Deployment wants, named web-1, web-2...; ends at the first refusal."""
    web = view.get(Deployment, key)
    if web is None:
        return None
    mine = [p for p in view.managed_by(Pod, web.metadata.uid) if not is_deleting(p)]
    owner = OwnerReference("Deployment", web.metadata.name, web.metadata.uid)
    metadata = ObjectMeta(
        labels=web.spec.template.labels, owner_references=(owner,), generate_name="web-"
    )
    for _ in range(web.spec.replicas - len(mine)):
        made = yield Create(Pod(metadata, web.spec.template.spec))
        if not made.ok:
            return None
    for pod in mine[web.spec.replicas :]:
        yield view.delete(pod)
    return None


def bind_pods_round_robin(view: View, key: str) -> Reconciling:
    """The pods go round the nodes by their numbers."""
    pod = view.get(Pod, key)
    nodes = [n for n in view.list(Node) if not n.spec.unschedulable]
    if pod is None or pod.spec.node_name or is_deleting(pod) or not nodes:
        return
    number = int(pod.metadata.name.rpartition("-")[2])
    node = nodes[(number - 1) % len(nodes)]
    yield Bind(key, node.metadata.name, pod.metadata.uid)


CONTROLLERS = (
    controller("pod-maker", "Deployment", reconcile_pod_count, owns=("Pod",)),
    controller("placer", "Pod", bind_pods_round_robin, watches=("Node",)),
)


class ClusterDriver:
    """A run driven step by step: ``do`` takes actions, ``seen`` has what was observed."""

    def __init__(self, model: Model[ControlPlane], config: KubeConfig) -> None:
        self.model = model
        self.cast = ControllerRegistry(CONTROLLERS)
        self.state = model.start(config)
        self.seen: list[Observation] = []

    def do(self, *actions: Action) -> None:
        for action in actions:
            moved = self.model.step(self.state, action)
            self.state = moved.state
            self.seen.extend(moved.observed)

    def api_servers_catch_up(self) -> None:
        """Every API server receives all that etcd has."""
        for name in self.state.servers:
            while self.state.is_behind(name):
                self.do(ServerReceives(name))

    def why_not(self, action: Action) -> str | None:
        return self.model.why_not(self.state, action)

    def recover(self, rounds: int = 3) -> None:
        for _ in range(rounds):
            for action in self.model.recovery(self.state):
                if self.why_not(action) is None:
                    self.do(action)

    def pods(self) -> list[Any]:
        return list(self.state.objects("Pod"))

    def of(self, kind: type[Observation]) -> list[Any]:
        return [each for each in self.seen if isinstance(each, kind)]


@pytest.fixture
def model() -> Model[ControlPlane]:
    return kube_model(CONTROLLERS, stock=())


@pytest.fixture
def port(model: Model[ControlPlane]) -> ClusterDriver:
    """The default cluster, with all faults allowed."""
    return ClusterDriver(
        model, evolve(KubeConfig(), faults=KubeConfig().faults.set("skew clock", 1))
    )


@pytest.fixture
def running(port: ClusterDriver) -> ClusterDriver:
    """The same, once its three pods run and are ready."""
    port.recover()
    port.seen.clear()
    return port
