"""How to bring about what a look at manifests suggests: a small cluster, and what happens in it.

Rules of this file: values only; ``showing.py`` runs them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from attrs import field, frozen

from wavetank.inventory.placeholders import next_of
from wavetank.model.api.ingress import Ingress
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service, ServicePort
from wavetank.model.cluster.calm import calm_round
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.traffic import Ask, Browse, url_of
from wavetank.model.cluster.users import Drain, RollOut
from wavetank.model.cluster.work import CatchUp
from wavetank.model.kubelet.kubelet import kubelet_of
from wavetank.model.machines.forwarding import destination
from wavetank.model.services.ingress import ways_of
from wavetank.model.world import Action

WHOLE_MOST = 120
"""Pods of an experiment at most: with more the finding stays without a run."""

Step = Callable[[ControlPlane], Iterable[Action]]
"""What happens next, given how things stand; what is not possible then is left out."""


@frozen
class Experiment:
    """``invariant`` breaks in a cluster of ``objects`` that has come to rest, after ``steps``.

    ``says``: words that the evidence has when it breaks for the reason in question. ``settings``:
    fields of the ``KubeConfig`` that are not the usual ones. ``without``: kind and key of what the
    pods need and are not given. ``whole``: workloads keep all their replicas.
    """

    invariant: Callable[..., Any]
    objects: tuple[Any, ...]
    steps: tuple[Step, ...] = ()
    says: str = ""
    settings: Mapping[str, Any] = field(factory=dict)
    without: str = ""
    whole: bool = False


def doing(*actions: Action) -> Step:
    """Just these."""
    return lambda plane: actions


def rounds(number: int) -> tuple[Step, ...]:
    """So many times ten seconds in which everybody works."""
    return (calm_round,) * number


def waiting(seconds: int) -> tuple[Step, ...]:
    """So long nothing happens but that nodes are heard of; then everybody works."""

    def heartbeats(plane: ControlPlane) -> Iterator[Action]:
        yield PassTime(seconds)
        yield from (CatchUp(kubelet_of(node)) for node in plane.nodes)

    return (heartbeats, *rounds(2))


def rollout_of(owner: Any, image: str = "") -> RollOut:
    """The workload gets this image, or else the next one."""
    name = key_of(owner) if owner.kind == "Deployment" else f"{owner.kind} {key_of(owner)}"
    return RollOut(name, image or next_of(owner.spec.template.spec.containers[0].image))


def drain(plane: ControlPlane) -> list[Action]:
    """The first node with a pod is drained."""
    nodes = [pod.spec.node_name for pod in plane.objects(Pod.kind) if pod.spec.node_name]
    return [Drain(node) for node in nodes[:1]]


def asking(service: Service, port: ServicePort) -> Step:
    """A client asks the Service, often enough to come to each of its pods."""
    meta = service.metadata
    to = destination(f"{meta.name}.{meta.namespace}", port.port, port.protocol)
    return lambda plane: [Ask(plane.nodes[0], to, nth) for nth in range(len(plane.pods) or 1)]


def browsing(service: str, port: int | str) -> Step:
    """A client outside asks for what Ingresses send to this port of the Service of this key."""
    return lambda plane: [
        Browse(url_of(way))
        for ingress in plane.objects(Ingress.kind)
        for way in ways_of(ingress)
        if (way.service, way.port) == (service, port)
    ]
