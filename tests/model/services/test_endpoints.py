"""Which endpoints a node sends connections to (pkg/proxy/topology.go), told case by case."""

from __future__ import annotations

import pytest

from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.service import Endpoint, EndpointConditions, EndpointPort, EndpointSlice
from wavetank.model.machines.forwarding import Backend
from wavetank.model.services.endpoints import by_port, local, usable

READY = EndpointConditions(ready=True, serving=True)
LEAVING = EndpointConditions(ready=False, serving=True, terminating=True)
STUCK = EndpointConditions(ready=False, serving=False, terminating=True)
STARTING = EndpointConditions(ready=False, serving=False)


def endpoint(address: str, conditions: EndpointConditions = READY, node: str = "n1") -> Endpoint:
    return Endpoint((address,), conditions, node_name=node)


def piece(*endpoints: Endpoint, port: int | None = 8080, name: str = "") -> EndpointSlice:
    return EndpointSlice(ObjectMeta("web-1"), endpoints, (EndpointPort(name, port),))


def addresses(*endpoints: Endpoint) -> list[str]:
    return [each.address for each in usable(by_port([piece(*endpoints)])["", "TCP"])]


@pytest.mark.parametrize(
    ("conditions", "chosen"),
    [
        ((READY, LEAVING, STARTING), ["10.0.0.1"]),
        ((LEAVING, STARTING, STUCK), ["10.0.0.1"]),  # better than nobody (KEP-1669)
        ((STARTING, STUCK, STARTING), []),
    ],
)
def test_who_is_on_the_way_out_is_asked_only_when_nobody_is_ready(
    conditions: tuple[EndpointConditions, ...], chosen: list[str]
) -> None:
    told = [endpoint(f"10.0.0.{n}", each) for n, each in enumerate(conditions, 1)]
    assert addresses(*told) == chosen


def test_the_pods_of_one_node_are_judged_by_themselves() -> None:
    """One that is ready elsewhere does not keep a node from its own that is on the way out."""
    there = by_port([piece(endpoint("10.0.0.1", LEAVING), endpoint("10.0.0.2", node="n2"))])
    assert usable(local(there["", "TCP"], "n1")) == (Backend("10.0.0.1", 8080),)
    assert usable(there["", "TCP"]) == (Backend("10.0.0.2", 8080),)


def test_an_endpoint_that_moves_from_slice_to_slice_is_one() -> None:
    both = [piece(endpoint("10.0.0.1")), piece(endpoint("10.0.0.1"), endpoint("10.0.0.2"))]
    assert len(by_port(both)["", "TCP"]) == 2


def test_pods_may_have_other_numbers_under_one_name() -> None:
    """As in a rollout that moves the port."""
    slices = [
        piece(endpoint("10.0.0.1"), port=8080, name="http"),
        piece(endpoint("10.0.0.2"), port=9090, name="http"),
    ]
    assert list(by_port(slices)["http", "TCP"]) == [
        Backend("10.0.0.1", 8080),
        Backend("10.0.0.2", 9090),
    ]
