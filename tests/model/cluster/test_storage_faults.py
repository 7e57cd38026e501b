"""An API server that stands still, a bit that flips, and addresses that nobody has."""

from __future__ import annotations

import pytest
from attrs import evolve

from wavetank.core.defects.bank import defect_named
from wavetank.model.apiserver.range_allocator import IP_RANGE_NAMES, RangeAllocation
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.corruption import FlipBit, bit_flip_variants
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.cluster.stalls import ResumeServer, StallServer
from wavetank.model.cluster.users import Apply, Scale
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action


def cluster_after(faults: dict[str, int], *actions: Action) -> ControlPlane:
    """The default port after these actions, with so many faults."""
    plane = KUBE.start(evolve(KubeConfig(), faults=FrozenMap(faults)))
    for action in actions:
        plane = KUBE.step(plane, action).state
    return plane


def test_clients_of_a_paused_api_server_receive_no_events() -> None:
    still = (StallServer("api-1"), Scale("default/web", 5))
    plane = cluster_after({"stall api server": 1}, *still)
    assert KUBE.why_not(plane, ServerReceives("api-1")) == "the API server's etcd watch is stalled"
    plane = cluster_after({"stall api server": 1}, *still, CatchUp("deployment-controller"))
    assert plane.objects("ReplicaSet")[0].spec.replicas == 3
    resumed = KUBE.step(plane, ResumeServer("api-1")).state
    assert KUBE.why_not(resumed, ServerReceives("api-1")) is None


@pytest.mark.parametrize("action", [StallServer("api-1"), FlipBit()])
def test_storage_faults_are_disabled_by_default(action: Action) -> None:
    assert "faults are left" in (KUBE.why_not(KUBE.start(KubeConfig()), action) or "")


def test_bit_flip_is_visible_to_watchers() -> None:
    flip = FlipBit("Deployment default/web", "spec.replicas")
    plane = cluster_after({"flip bit": 1}, flip, CatchUp("deployment-controller"))
    assert plane.objects("ReplicaSet")[0].spec.replicas == 2


def test_bit_flips_hit_only_fields_that_link_objects() -> None:
    deployment = cluster_after({}).object("Deployment", "default/web")
    assert [path for path, _ in bit_flip_variants(deployment)] == [
        "metadata.labels.app",
        "spec.replicas",
        "spec.selector.match_labels.app",
        "spec.template.metadata.labels.app",
    ]


def allocated_addresses(plane: ControlPlane) -> tuple[int, ...]:
    """What is given of the range of addresses."""
    found: RangeAllocation = plane.object(RangeAllocation.kind, IP_RANGE_NAMES["IPv4"])
    return found.given


def test_leaked_cluster_ip_is_released_after_three_repair_passes() -> None:
    config = evolve(defect_named("J1").config, faults=FrozenMap({"crash process": 1}))
    plane = KUBE.step(KUBE.start(config), Apply("Service default/web")).state
    assert allocated_addresses(plane) == (17,) and not plane.objects("Service")
    # Whoever wanted the Service has gone, and the address is left.
    plane = evolve(
        plane, processes=plane.processes.set("kubectl", type(plane.processes["kubectl"])("kubectl"))
    )
    left = []
    for _ in range(3):
        plane = KUBE.step(plane, CatchUp("address-repair")).state
        left.append(allocated_addresses(plane))
        plane = KUBE.step(plane, PassTime(310)).state
    assert left == [(17,), (17,), ()]
