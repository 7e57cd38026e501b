"""Which nodes the scheduler leaves out, and that the invariants agree."""

import pytest

from wavetank.invariants.kube.oracle.filters import find_unfit_reason
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import (
    Container,
    ContainerPort,
    Pod,
    PodSpec,
    TopologySpreadConstraint,
)
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.cluster.config import example_node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.profile import DEFAULT_PROFILE
from wavetank.model.scheduler.snapshot import take_snapshot

LABELS = FrozenMap({"app": "web"})
NODES = {name: example_node(name, "a") for name in ("n1", "n2")}
SPREAD = TopologySpreadConstraint("kubernetes.io/hostname", label_selector=LabelSelector(LABELS))


def pod(name: str, node: str = "", port: int = 0, ip: str = "", spread: bool = False) -> Pod:
    ports = (ContainerPort(80, host_port=port, host_ip=ip),)
    spec = PodSpec(
        (Container("main", "web:1", ports=ports),),
        node_name=node,
        topology_spread_constraints=(SPREAD,) if spread else (),
    )
    return Pod(ObjectMeta(name, labels=LABELS), spec)


@pytest.mark.parametrize(
    ("late", "there", "fits"),
    [
        (pod("b", port=80), pod("a", "n1", port=80), ["n2"]),
        (pod("b", port=80), pod("a", "n1", port=81), ["n1", "n2"]),
        (pod("b", port=80, ip="10.0.0.1"), pod("a", "n1", port=80), ["n2"]),
        (pod("b", port=80, ip="10.0.0.1"), pod("a", "n1", port=80, ip="10.0.0.2"), ["n1", "n2"]),
        (pod("b", spread=True), pod("a", "n1"), ["n2"]),
        (pod("b"), pod("a", "n1"), ["n1", "n2"]),
    ],
    ids=["port", "other-port", "all-addresses", "other-address", "spread", "free"],
)
def test_feasible_nodes_given_an_existing_pod(late: Pod, there: Pod, fits: list[str]) -> None:
    snapshot = take_snapshot(NODES.values(), [there])
    assert [
        n.name for n in snapshot.nodes if DEFAULT_PROFILE.refuses(late, n, snapshot) is None
    ] == fits
    placed = [(there, there.spec.node_name)]
    assert [n for n in NODES if find_unfit_reason(late, NODES[n], NODES, placed) is None] == fits
