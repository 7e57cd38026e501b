"""One node and one pod whose containers do what a test says, for tests of the kubelet."""

from __future__ import annotations

from typing import Any

from attrs import evolve, field, frozen

from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import KubeObject, ObjectMeta
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Container, Pod, PodSpec, Probe
from wavetank.model.apiserver.atomic_runner import handle_atomically
from wavetank.model.apiserver.requests import Request
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime, PassUntilDue
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.machines.machine import Sandbox

KEY = "default/one"

NODE = example_node("n1", "zone-a")


def tcp_probe(port: int = 8080, **more: Any) -> Probe:
    """A probe that connects to this port."""
    return Probe(rest=FrozenMap({"tcpSocket": FrozenMap({"port": port})}), **more)


def container(name: str = "main", image: str = "app:1", **more: Any) -> Container:
    """A container; what is not a field of the model is given as JSON says it."""
    fields = {key: more.pop(key) for key in tuple(more) if key in _FIELDS}
    return Container(name, image, rest=FrozenMap(freeze(more)), **fields)


_FIELDS = {"readiness_probe", "liveness_probe", "resources", "restart_policy", "ports"}


def pod(*containers: Container, **spec: Any) -> Pod:
    """The pod ``one`` on the only node."""
    return Pod(ObjectMeta("one"), PodSpec(containers, "n1", **spec))


@frozen
class NodeScenario:
    """A cluster with one node; ``plane``: as it is now."""

    plane: ControlPlane = field(repr=False)

    def does(self, *actions: Action) -> NodeScenario:
        """The scene after these actions."""
        plane = self.plane
        for action in actions:
            plane = KUBE.step(plane, action).state
        return NodeScenario(plane)

    def asks(self, request: Request) -> NodeScenario:
        """The scene after somebody has asked the API server for this."""
        plane = self.plane
        cache = plane.server_of(kubelet_process_name("n1")).cache
        assert cache is not None
        store, mint, response = handle_atomically(
            plane.store, plane.mint, request, plane.clock, cache
        )
        assert response.ok, response
        return NodeScenario(evolve(plane, store=store, mint=mint))

    def kubelet_looks(self) -> NodeScenario:
        """The scene after the kubelet has done all that there is to do."""
        looks = CatchUp(kubelet_process_name("n1"))
        scene = self
        while KUBE.why_not(scene.plane, looks) is None:
            scene = scene.does(looks)
        return scene

    def until(self, second: int) -> NodeScenario:
        """The scene at this second, the kubelet having looked whenever something was due."""
        scene = self.kubelet_looks()
        while scene.plane.clock < second:
            later = scene.does(PassUntilDue())
            if later.plane.clock > second:
                plane = scene.plane
                return NodeScenario(evolve(plane, clock=second))
            scene = later.kubelet_looks()
        return scene

    def passes(self, seconds: int) -> NodeScenario:
        """The scene after so much time at once, and a look."""
        return self.does(PassTime(seconds)).kubelet_looks()

    @property
    def status(self) -> Any:
        """What the API says of the pod."""
        return self.plane.object("Pod", KEY).status

    @property
    def runs(self) -> Sandbox:
        """What really runs of it."""
        return next(box for box in self.plane.machines["n1"].pods.values() if box.key == KEY)

    def waits_for(self) -> str:
        """Why its first container that waits does so."""
        said = (*self.status.init_container_statuses, *self.status.container_statuses)
        return next((each.state.waiting.reason for each in said if each.state.waiting), "")


def node_scenario(
    of: Pod | None = None,
    behaviours: dict[str, Behaviour] | None = None,
    *objects: KubeObject,
    node: Node = NODE,
    **more: Any,
) -> NodeScenario:
    """The pod on its node, the kubelet not having looked yet."""
    config = KubeConfig(
        (node,),
        objects=(*objects,) if of is None else (of, *objects),
        behaviours=FrozenMap(behaviours or {}),
        controllers=("scheduler",),
        **more,
    )
    return NodeScenario(KUBE.start(config))
