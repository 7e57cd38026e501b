"""Causes that depend on the whole Service: its workloads, its ports and its containers."""

import pytest
from attrs import frozen

from tests.report.explanation.scenarios import (
    explain,
    line_of,
    node,
    service,
    serving,
    start,
    workload,
)
from wavetank.model.fault_impact import Impact, stopped_by

pytestmark = pytest.mark.usefixtures("in_empty_folder")

ZONE = "topology.kubernetes.io/zone"


@pytest.fixture
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def any_request(state):
    return state.failing_requests("web")


def variant(name, host):
    """Return a workload with one pod on this node, behind Service web."""
    found = workload(name, 1, pod={"nodeSelector": {"kubernetes.io/hostname": host}})
    found["spec"]["template"]["metadata"]["labels"]["tier"] = "web"
    return found


@pytest.mark.slow
@pytest.mark.parametrize(
    ("host", "fault", "expected"),
    [
        ("n1", ("crash_node", "n1"), "all 2 pods behind Service web were on node n1"),
        ("n2", ("lose_zone", "a"), "all 2 pods behind Service web were in zone a"),
        ("n2", ("crash_node", "n1"), "ran on node n1"),
    ],
)
def test_one_of_several_workloads_is_not_blamed_for_its_replica(
    tank_simulation, host, fault, expected
):
    nodes = node("n1", **{ZONE: "a"}), node("n2", **{ZONE: "a"}), node("n3", **{ZONE: "b"})
    objects = (
        variant("blue", "n1"),
        variant("green", host),
        service("web", selector={"tier": "web"}),
    )
    cluster = start(tank_simulation, *nodes, *objects)
    cluster.inject(*fault)
    report = "\n".join(explain(cluster, any_request).lines())
    assert expected in report
    assert "only 1 replica" not in report


def test_a_target_port_that_names_no_port(tank_simulation):
    cluster = start(tank_simulation, workload("web", 1), service("web", "admin"))
    (cause,) = explain(cluster, any_request).causes
    assert "no Ready pod has a TCP port named 'admin'" in cause.text
    assert line_of(cause) == "targetPort: admin"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("unlabelled", "expected"),
    [
        (["n1", "n2"], "no node any more: no node is labelled edge=yes"),
        (["n1"], "only 1 node any more"),
    ],
)
def test_a_daemon_set_whose_nodes_lose_their_label(tank_simulation, unlabelled, expected):
    daemons = workload("web", 1, kind="DaemonSet", pod={"nodeSelector": {"edge": "yes"}})
    del daemons["spec"]["replicas"]
    cluster = start(tank_simulation, node("n1", edge="yes"), node("n2", edge="yes"), daemons)
    for name in unlabelled:
        cluster.kubectl.patch(f"node/{name}", {"metadata": {"labels": {"edge": None}}})
    cluster.run_for(60)
    assert f"DaemonSet web matches {expected}" in "\n".join(explain(cluster, serving).lines())


def test_any_fault_that_stops_a_zone_names_it():
    @frozen
    class PartitionZone:
        affects = Impact("zone", stops=True)
        name: str

    assert stopped_by(PartitionZone("a"), "zone") == "a"
    assert stopped_by(PartitionZone("a"), "node") == stopped_by(None, "zone") == ""
