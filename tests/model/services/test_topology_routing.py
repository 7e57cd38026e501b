"""Requests stay near where the Service wants it, and connections stay where they are."""

from __future__ import annotations

from wavetank.core.variants.network import build_service
from wavetank.model.api.json_mapping import UntypedFields, freeze
from wavetank.model.api.node import Node
from wavetank.model.api.service import Endpoint, EndpointConditions, ServicePort
from wavetank.model.assembled.network import NETWORK, NetworkConfig
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import example_node, web_deployment
from wavetank.model.cluster.connections import Connect, Continue
from wavetank.model.cluster.containers import ContainerCrashes, LoseReadiness
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.traffic import Ask
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.machines.forwarding import Backend
from wavetank.model.services.outcome import Continued, Requested, RequestOutcome
from wavetank.model.services.topology_routing import filter_by_topology_hints


def endpoint_in_zone(
    zone: str, node: str = "", *, ready: bool = True, hinted: bool = True
) -> Endpoint:
    said = {"hints": {"forZones": [{"name": zone}]}} if hinted else {}
    if node:
        said["hints"]["forNodes"] = [{"name": node}]
    conditions = EndpointConditions(ready, ready)
    return Endpoint((f"10.0.0.{len(zone + node)}",), conditions, rest=UntypedFields(freeze(said)))


def routed_zones(node: Node, *endpoints: Endpoint) -> list[str]:
    """The zones of those that the node would send connections to."""
    there = {Backend(str(place), 80): each for place, each in enumerate(endpoints)}
    return [
        each.rest["hints"]["forZones"][0]["name"] if each.rest else ""
        for each in filter_by_topology_hints(there, node).values()
    ]


N1 = example_node("n1", "zone-a")


def test_node_routes_to_its_own_zone_if_that_has_endpoints() -> None:
    assert routed_zones(N1, endpoint_in_zone("zone-a"), endpoint_in_zone("zone-b")) == ["zone-a"]
    assert routed_zones(N1, endpoint_in_zone("zone-b"), endpoint_in_zone("zone-c")) == [
        "zone-b",
        "zone-c",
    ]


def test_hints_are_ignored_if_one_endpoint_has_none() -> None:
    assert routed_zones(
        N1, endpoint_in_zone("zone-a"), endpoint_in_zone("zone-b", hinted=False)
    ) == ["zone-a", ""]


def test_unready_endpoint_does_not_hold_traffic_in_its_zone() -> None:
    assert routed_zones(
        N1, endpoint_in_zone("zone-a", ready=False), endpoint_in_zone("zone-b")
    ) == ["zone-a", "zone-b"]


def test_node_hints_take_precedence_over_zone_hints() -> None:
    assert routed_zones(N1, endpoint_in_zone("zone-a", "n2"), endpoint_in_zone("zone-a", "n1")) == [
        "zone-a"
    ]


def after_actions(plane: ControlPlane, *actions: Action) -> tuple[ControlPlane, RequestOutcome]:
    """What becomes of it, and of the last request."""
    outcome = RequestOutcome("")
    for action in actions:
        moved = NETWORK.step(plane, action)
        plane = moved.state
        for seen in moved.observed:
            outcome = seen.outcome if isinstance(seen, Requested | Continued) else outcome
    return plane, outcome


def test_each_zone_serves_its_own_clients() -> None:
    near_by = build_service("web", ServicePort(80, 8080), trafficDistribution="PreferClose")
    plane = NETWORK.start(NetworkConfig(objects=(web_deployment(3), near_by)))
    for node in plane.nodes:
        for nth in range(3):
            assert after_actions(plane, Ask(node, "web.default:80", nth))[1].node == node


def test_connection_outlives_its_endpoint_but_not_its_container() -> None:
    config = NetworkConfig(faults=FrozenMap({"unwell pod": 4}))
    plane, taken = after_actions(NETWORK.start(config), Connect("n1", "web.default:80"))
    goes_on = Continue("n1", "web.default:80")
    work = (CatchUp(each) for each in plane.names if each != "kubectl")
    able = (each for each in work if NETWORK.why_not(plane, each) is None)
    plane, _ = after_actions(plane, LoseReadiness(taken.pod), *able)
    assert after_actions(plane, goes_on)[1].pod == taken.pod
    kubelet = CatchUp(plane.names[0].__class__(f"kubelet-{taken.node}"))
    plane, outcome = after_actions(plane, ContainerCrashes(taken.pod), kubelet, goes_on)
    assert (outcome.fate, outcome.why) == (
        "lost",
        f"the container that accepted the connection in pod {taken.pod} has exited",
    )
    assert NETWORK.why_not(plane, goes_on) == "the client has no connection"
