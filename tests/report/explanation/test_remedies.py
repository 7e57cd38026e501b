"""A cause in the control plane says nothing, and advises nothing, that its run contradicts."""

import pytest

from tests.report.explanation.test_outage_chain import explain
from wavetank import ControlPlaneConfig
from wavetank.report.explanation.control_plane import explain_server
from wavetank.report.explanation.history import History
from wavetank.stateful import FullMachine, controllers_reconcile, writes_succeed

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:.*nothing reads the cluster")]

SPLIT = {"hosts": 2, "etcd": "external", "etcd_hosts": 3}


@pytest.fixture
def start(tank_simulation, shared_starts):
    def start_cluster(**topology):
        config = ControlPlaneConfig(**topology)
        return tank_simulation(machine=FullMachine, control_plane=config, check_model=False)

    return start_cluster


def about_server(cluster, server):
    causes = explain_server(History.of_run(cluster.current_run), server)
    return "\n".join(f"{each.text}; {each.advice}" for each in causes)


def about_writes(cluster, seconds):
    cluster.claim(writes_succeed(within=seconds))
    return explain(cluster, "writes_succeed", lambda: cluster.run_for(seconds + 1))


@pytest.mark.costly
def test_the_slow_disk_of_a_crashed_member_is_not_blamed(start):
    cluster = start(hosts=3)
    cluster.inject("slow_disk", 2, 2)
    cluster.inject("crash", 2)
    text = about_server(cluster, "api-2")
    assert "is down" in text and "disk" not in text


@pytest.mark.costly
def test_slow_disks_that_prevent_an_election_outrank_a_stopped_api_server(start):
    cluster = start(hosts=3)
    for member in (2, 3):
        cluster.inject("slow_disk", member, 2)
    cluster.inject("crash_api_server", "api-2")
    assert "api-2" in about_server(cluster, "api-2")
    cluster.inject("crash", 1)
    assert "give etcd faster disks" in about_server(cluster, "api-2")


def test_an_isolated_member_needs_no_restore_and_makes_no_peer_faulty(start):
    cluster = start(hosts=3)
    cluster.inject("crash_host", "cp1")
    cluster.inject("isolate", 2)
    cause, _ = about_writes(cluster, 3)
    assert "member 2 on cp2 in zone-b is cut off" in cause
    assert "member 3" not in cause and "snapshot" not in cause


@pytest.mark.costly
def test_a_lost_quorum_outranks_the_virtual_ip(start):
    cluster = start(hosts=2, endpoint="virtual_ip")
    cluster.hosts.shut_down("cp1")
    cause, parts = about_writes(cluster, 8)
    assert "no quorum" in cause and not parts


@pytest.mark.costly
def test_a_failed_call_names_the_fixed_endpoint(start):
    cluster = start(endpoint="host", endpoint_host="cp2", **SPLIT)
    cluster.hosts.shut_down("cp2")

    def scales():
        assert cluster.kubectl.scale("web", 2)

    cause, _ = explain(cluster, "scales", scales)
    assert "the control-plane endpoint is host cp2 alone" in cause and "rotation" not in cause


@pytest.mark.costly
def test_a_check_of_nodes_begins_with_those_that_are_not_ready(start):
    cluster = start(routes={"n1": "cp2", "n2": "cp1", "n3": "cp2"}, health_check="port", **SPLIT)
    cluster.inject("cut_host", "cp2")
    cluster.run_for(70)

    def checks():
        assert {each.status.ready for each in cluster.state.objects("Node")} == {"True"}

    cause, _ = explain(cluster, "checks", checks)
    assert cause.startswith("nodes n1, n3 are NotReady") and "any etcd member" in cause


def test_more_hosts_are_not_advised_if_etcd_was_at_fault(start):
    cluster = start(hosts=1, etcd="external", etcd_hosts=1)
    cluster.inject("crash", 1)
    cluster.run_for(230)
    cluster.heal()
    cluster.run_for(5)

    def has_scheduler():
        assert cluster.state.controller_leader("scheduler")

    cause, _ = explain(cluster, "has_scheduler", has_scheduler)
    assert cause.endswith("resets the back-off")


@pytest.mark.costly
def test_every_crashed_replica_is_named(start):
    cluster = start(hosts=3)
    cluster.claim(controllers_reconcile(within=25))
    for name in ("scheduler", "scheduler#2", "scheduler#3"):
        cluster.inject("crash_process", name)
    cause, _ = explain(cluster, "controllers_reconcile", lambda: cluster.run_for(30))
    assert "scheduler crashes; scheduler#2 crashes; scheduler#3 crashes" in cause
    assert "another host" not in cause
