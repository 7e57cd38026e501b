"""View of the ``network`` model: the ``kube`` view plus external clients and kube-proxy rules."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import evolve

from wavetank.core.scene import Arrow, Card, Event, Fact, Fate, Lane, MessageKind, Note
from wavetank.invariants.plurals import format_count
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.traffic import AskFromOutside, Browse
from wavetank.model.interface import Action, Observation, Transition
from wavetank.model.machines.forwarding import ServiceChain
from wavetank.model.semantic_types import ProcessName
from wavetank.model.services.ingress import INGRESS_CONTROLLER
from wavetank.model.services.outcome import ANSWERED, LOST, Continued, Requested, Resolved
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX
from wavetank.report.model_views.kube import SCENE as KUBE
from wavetank.report.model_views.kube_events import kube_events
from wavetank.report.model_views.kube_lanes import node_lane, process_lane
from wavetank.report.model_views.objects import summarize_main_fields

EXTERNAL_CLIENTS_LANE = Lane("clients", "external clients", ("client",))


def network_cards(plane: ControlPlane) -> tuple[Card, ...]:
    """Return the ``kube`` cards, with each node's forwarding rules added to its card."""
    cards = []
    nodes = {node_lane(name).identity: name for name in plane.nodes}
    for card in KUBE.cards(plane):
        if card.lane.identity.startswith(f"process/{KUBE_PROXY_PREFIX}"):
            continue
        name = nodes.get(card.lane.identity)
        if name is not None:
            card = evolve(card, facts=(*card.facts, *_forwarding_facts(plane, name)))
        cards.append(card)
    return (Card(EXTERNAL_CLIENTS_LANE), *cards)


def _forwarding_facts(plane: ControlPlane, node: str) -> Iterator[Fact]:
    proxy = plane.processes[ProcessName(KUBE_PROXY_PREFIX + node)]
    if not proxy.up:
        yield Fact("kube-proxy", "down")
    behind = sum(plane.behind(proxy.name, each) for each in ("Service", "EndpointSlice"))
    if behind:
        yield Fact("kube-proxy", f"{format_count(behind, 'event')} behind", minor=True)
    for address, chain in plane.machines[node].forwarding.chains.items():
        yield Fact(f"endpoints of {address}", _format_backends(chain), about=chain.service)


def _format_backends(chain: ServiceChain) -> str:
    return ", ".join(f"{each.address}:{each.port}" for each in chain.backends) or "no endpoints"


def network_arrow(plane: ControlPlane, action: Action) -> Arrow | None:
    """Return the arrow from an external client to a node or the ingress controller, or
    ``kube``'s.
    """
    if isinstance(action, AskFromOutside):
        return Arrow(
            EXTERNAL_CLIENTS_LANE.identity, node_lane(action.node).identity, action.to, "request"
        )
    if isinstance(action, Browse):
        controller = process_lane(INGRESS_CONTROLLER.name).identity
        return Arrow(EXTERNAL_CLIENTS_LANE.identity, controller, action.url, "request")
    return KUBE.arrow(plane, action)


def network_actor_lanes(action: Action) -> tuple[str, ...]:
    """Return the lane ID of the external clients or a kube-proxy's node, else as in ``kube``."""
    if isinstance(action, AskFromOutside | Browse):
        return (EXTERNAL_CLIENTS_LANE.identity,)
    process = getattr(action, "process", "") or getattr(action, "informer", "")
    if isinstance(process, str) and process.startswith(KUBE_PROXY_PREFIX):
        return (node_lane(process.partition("/")[0].removeprefix(KUBE_PROXY_PREFIX)).identity,)
    return KUBE.actors(action)


def describe_network_observation(observation: Observation) -> str:
    """Describe an observation as ``kube`` does, hiding DNS lookups: the request shows the
    result.
    """
    return "" if isinstance(observation, Resolved) else KUBE.said(observation)


def network_events(
    plane: ControlPlane, action: Action, done: Transition[ControlPlane]
) -> Iterator[Event]:
    """Yield the ``kube`` events, and an arrow for each request to a Service."""
    others = (
        each for each in done.observed if not isinstance(each, Requested | Continued | Resolved)
    )
    yield from kube_events(plane, action, Transition(done.state, tuple(others)))
    for each in done.observed:
        if isinstance(each, Requested | Continued):
            yield from _proxy_endpoint_notes(plane, each)
            yield _service_request_arrow(plane, each)


def _proxy_endpoint_notes(plane: ControlPlane, request: Requested | Continued) -> Iterator[Note]:
    """Yield the endpoints that the entry node has for the Service, marking outdated ones."""
    machine = plane.machines.get(getattr(request, "entry", ""))
    if machine is None or not isinstance(request, Requested):
        return
    pods = {pod.status.pod_ip: pod for pod in plane.objects("Pod")}
    chains = (
        each for each in machine.forwarding.chains.values() if each.service == request.service
    )
    addresses = dict.fromkeys(backend.address for chain in chains for backend in chain.backends)
    lines = [f"{address}: {_describe_endpoint(pods.get(address))}" for address in addresses]
    yield Note(
        node_lane(request.entry).identity,
        f"kube-proxy's endpoints for {request.service.removeprefix('default/')}",
        "\n".join(lines) or "none",
        warning=not lines or not pods.keys() >= addresses.keys(),
        about=(f"Service {request.service}",),
    )


def _describe_endpoint(pod: Any) -> str:
    if pod is None:
        return "no such pod (stale rule)"
    terminating = "" if pod.metadata.deletion_timestamp is None else ", Terminating"
    return f"{pod.metadata.name} {summarize_main_fields(pod)}{terminating}"


def _service_request_arrow(plane: ControlPlane, request: Requested | Continued) -> Arrow:
    outcome = request.outcome
    is_in_cluster = request.client in plane.nodes
    source = (node_lane(request.client) if is_in_cluster else EXTERNAL_CLIENTS_LANE).identity
    node = outcome.node or getattr(request, "entry", "")
    target = node_lane(node).identity if node else source
    return Arrow(
        source,
        target,
        f"request to {request.to}",
        fate=_DELIVERY_STATUS_BY_OUTCOME.get(outcome.fate, Fate.REJECTED),
        traffic=MessageKind.REQUEST,
        detail=str(outcome),
        about=(f"Service {request.service}", *([f"Pod {outcome.pod}"] if outcome.pod else [])),
    )


_DELIVERY_STATUS_BY_OUTCOME = {ANSWERED: Fate.DELIVERED, LOST: Fate.LOST}

SCENE = evolve(
    KUBE,
    cards=network_cards,
    arrow=network_arrow,
    actors=network_actor_lanes,
    said=describe_network_observation,
    events=network_events,
)
