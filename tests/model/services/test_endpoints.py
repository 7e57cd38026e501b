"""Which endpoints a node sends connections to (pkg/proxy/topology.go), case by case."""

from __future__ import annotations

import pytest

from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.service import Endpoint, EndpointConditions, EndpointPort, EndpointSlice
from wavetank.model.machines.forwarding import Backend
from wavetank.model.services.endpoints import (
    group_endpoints_by_port,
    node_local_endpoints,
    usable_backends,
)

READY = EndpointConditions(ready=True, serving=True)
LEAVING = EndpointConditions(ready=False, serving=True, terminating=True)
STUCK = EndpointConditions(ready=False, serving=False, terminating=True)
STARTING = EndpointConditions(ready=False, serving=False)


def endpoint(address: str, conditions: EndpointConditions = READY, node: str = "n1") -> Endpoint:
    return Endpoint((address,), conditions, node_name=node)


def endpoint_slice(*endpoints: Endpoint, port: int | None = 8080, name: str = "") -> EndpointSlice:
    return EndpointSlice(ObjectMeta("web-1"), endpoints, (EndpointPort(name, port),))


def usable_addresses(*endpoints: Endpoint) -> list[str]:
    return [
        each.address
        for each in usable_backends(
            group_endpoints_by_port([endpoint_slice(*endpoints)])["", "TCP"]
        )
    ]


@pytest.mark.parametrize(
    ("conditions", "chosen"),
    [
        ((READY, LEAVING, STARTING), ["10.0.0.1"]),
        ((LEAVING, STARTING, STUCK), ["10.0.0.1"]),  # better than nobody (KEP-1669)
        ((STARTING, STUCK, STARTING), []),
    ],
)
def test_terminating_endpoints_are_used_only_when_none_is_ready(
    conditions: tuple[EndpointConditions, ...], chosen: list[str]
) -> None:
    reported = [endpoint(f"10.0.0.{n}", each) for n, each in enumerate(conditions, 1)]
    assert usable_addresses(*reported) == chosen


def test_local_endpoints_fall_back_to_terminating_independently() -> None:
    """One that is ready elsewhere does not keep a node from its own that is on the way out."""
    there = group_endpoints_by_port(
        [endpoint_slice(endpoint("10.0.0.1", LEAVING), endpoint("10.0.0.2", node="n2"))]
    )
    assert usable_backends(node_local_endpoints(there["", "TCP"], "n1")) == (
        Backend("10.0.0.1", 8080),
    )
    assert usable_backends(there["", "TCP"]) == (Backend("10.0.0.2", 8080),)


def test_endpoint_in_two_slices_is_deduplicated() -> None:
    both = [
        endpoint_slice(endpoint("10.0.0.1")),
        endpoint_slice(endpoint("10.0.0.1"), endpoint("10.0.0.2")),
    ]
    assert len(group_endpoints_by_port(both)["", "TCP"]) == 2


def test_named_port_may_have_different_numbers_per_pod() -> None:
    """As in a rollout that moves the port."""
    slices = [
        endpoint_slice(endpoint("10.0.0.1"), port=8080, name="http"),
        endpoint_slice(endpoint("10.0.0.2"), port=9090, name="http"),
    ]
    assert list(group_endpoints_by_port(slices)["http", "TCP"]) == [
        Backend("10.0.0.1", 8080),
        Backend("10.0.0.2", 9090),
    ]
