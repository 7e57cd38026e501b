"""An API server that stands still, a bit that flips, and addresses that nobody has."""

from __future__ import annotations

import pytest
from attrs import evolve

from wavetank.core.defects.bank import defect_named
from wavetank.model.apiserver.range_allocator import ADDRESSES, RangeAllocation
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.corruption import FlipBit, flipped
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.cluster.stalls import ResumeServer, StallServer
from wavetank.model.cluster.users import Apply, Scale
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action


def after(faults: dict[str, int], *actions: Action) -> ControlPlane:
    """The default port after these actions, with so many faults."""
    plane = KUBE.start(evolve(KubeConfig(), faults=FrozenMap(faults)))
    for action in actions:
        plane = KUBE.step(plane, action).world
    return plane


def test_who_is_connected_to_a_server_that_stands_still_learns_nothing() -> None:
    still = (StallServer("api-1"), Scale("default/web", 5))
    plane = after({"stall api server": 1}, *still)
    assert KUBE.why_not(plane, ServerReceives("api-1")) == "the API server's etcd watch is stalled"
    plane = after({"stall api server": 1}, *still, CatchUp("deployment-controller"))
    assert plane.objects("ReplicaSet")[0].spec.replicas == 3
    resumed = KUBE.step(plane, ResumeServer("api-1")).world
    assert KUBE.why_not(resumed, ServerReceives("api-1")) is None


@pytest.mark.parametrize("action", [StallServer("api-1"), FlipBit()])
def test_nothing_of_this_happens_unless_it_is_asked_for(action: Action) -> None:
    assert "faults are left" in (KUBE.why_not(KUBE.start(KubeConfig()), action) or "")


def test_a_bit_that_flips_is_seen_by_whoever_watches() -> None:
    flip = FlipBit("Deployment default/web", "spec.replicas")
    plane = after({"flip bit": 1}, flip, CatchUp("deployment-controller"))
    assert plane.objects("ReplicaSet")[0].spec.replicas == 2


def test_only_what_ties_objects_together_is_hit() -> None:
    deployment = after({}).object("Deployment", "default/web")
    assert [path for path, _ in flipped(deployment)] == [
        "metadata.labels.app",
        "spec.replicas",
        "spec.selector.match_labels.app",
        "spec.template.metadata.labels.app",
    ]


def given(plane: ControlPlane) -> tuple[int, ...]:
    """What is given of the range of addresses."""
    found: RangeAllocation = plane.object(RangeAllocation.kind, ADDRESSES["IPv4"])
    return found.given


def test_an_address_is_given_back_when_it_was_missed_three_times() -> None:
    config = evolve(defect_named("J1").config, faults=FrozenMap({"crash process": 1}))
    plane = KUBE.step(KUBE.start(config), Apply("Service default/web")).world
    assert given(plane) == (17,) and not plane.objects("Service")
    # Whoever wanted the Service has gone, and the address is left.
    plane = evolve(
        plane, processes=plane.processes.set("kubectl", type(plane.processes["kubectl"])("kubectl"))
    )
    left = []
    for _ in range(3):
        plane = KUBE.step(plane, CatchUp("address-repair")).world
        left.append(given(plane))
        plane = KUBE.step(plane, PassTime(310)).world
    assert left == [(17,), (17,), ()]
