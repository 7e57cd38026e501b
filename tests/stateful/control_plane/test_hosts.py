"""Hosts join, boot, reboot and leave through ``hosts``, and none of that is a fault."""

import pytest
from attrs import evolve

from tests.stateful.control_plane.observe import holder, scales
from tests.support.shipped_traces import shipped_traces
from wavetank import BadInput, ControlPlaneConfig, QueryError
from wavetank.core.traces.trace_file import dump_trace, load_trace, read_trace
from wavetank.stateful import FullMachine, writes_succeed

pytestmark = pytest.mark.slow


def join(cluster, **options):
    """Add a host and its member, as ``kubeadm join`` does. Return the host's name."""
    host = cluster.hosts.add(**options).host
    assert cluster.hosts.wait_until_booted(host)
    learner = cluster.etcdctl.member_add(learner=True, host=host)
    cluster.run_for(6)
    assert cluster.etcdctl.member_promote(learner.member)
    assert cluster.hosts.wait_until_ready(host, within=10)
    return host


def leave(cluster, host, successor):
    member = cluster.hosts.status(host).member
    cluster.run_for(6)
    if cluster.state.leader() == member:
        assert cluster.etcdctl.move_leader(cluster.hosts.status(successor).member)
    assert cluster.etcdctl.member_remove(member)
    assert cluster.hosts.remove(host)


@pytest.mark.costly
def test_a_roll_with_a_surge_host_replaces_every_host(full):
    cluster = full()
    cluster.claim(writes_succeed(within=5))
    for old in cluster.hosts.names():
        leave(cluster, old, join(cluster))
    cluster.heal()
    cluster.run_for(30)

    hosts = [(e.name, e.zone, e.member, e.api_server) for e in cluster.state.hosts()]
    assert hosts == [
        ("cp4", "zone-a", 4, "api-4"),
        ("cp5", "zone-b", 5, "api-5"),
        ("cp6", "zone-c", 6, "api-6"),
    ]
    assert all(each.is_ready and each.is_in_rotation for each in cluster.state.hosts())
    assert holder(cluster) in cluster.hosts.names() and scales(cluster)
    assert cluster.converge() and not cluster.state.has_power("cp1")


@pytest.mark.costly
def test_a_joined_host_serves_only_once_its_member_votes(full):
    cluster = full()
    host = cluster.hosts.add(zone="zone-x").host
    status = cluster.hosts.status(host)
    assert (status.has_power, status.has_booted, status.zone) == (True, False, "zone-x")
    learner = cluster.etcdctl.member_add(learner=True)
    assert cluster.state.host_of(learner.member) == host
    assert not cluster.etcdctl.member_promote(learner.member)

    answer = cluster.hosts.wait_until_ready(host, within=60)
    assert answer.error == "after 60 s, etcd member 4 on host cp4 is a learner"
    assert not cluster.hosts.status(host).is_in_rotation
    assert cluster.etcdctl.member_promote(learner.member)
    cluster.run_for(5)
    assert cluster.hosts.status(host).is_in_rotation
    assert cluster.api_client(host).create("probe").code == 201
    assert cluster.state.host_of("scheduler#4") == host

    for fault, target in [("cut_host", host), ("pause_host", host), ("lose_zone", "zone-x")]:
        assert cluster.inject(fault, target)
        cluster.run_for(5)
        assert not cluster.hosts.is_ready(host)
        assert cluster.heal() and cluster.hosts.wait_until_ready(host, within=10)


def test_member_add_creates_the_next_host(full):
    cluster = full()
    learner = cluster.etcdctl.member_add(learner=True, host="cp4")
    cluster.run_for(6)
    assert cluster.etcdctl.member_promote(learner.member)
    assert cluster.hosts.wait_until_ready("cp4", within=5)


@pytest.mark.costly
def test_a_sole_host_hands_over_to_a_second(full):
    cluster = full(hosts=1)
    leave(cluster, "cp1", join(cluster))
    cluster.run_for(30)
    assert holder(cluster) == "cp2" and scales(cluster)


@pytest.mark.costly
def test_external_etcd_has_hosts_of_both_roles(full):
    cluster = full(hosts=1, etcd="external", etcd_hosts=1)
    assert cluster.hosts.wait_until_ready(cluster.hosts.add().host)
    leave(cluster, "etcd1", join(cluster, role="etcd"))
    assert cluster.hosts.remove("cp1")
    cluster.run_for(30)
    assert (cluster.hosts.names(), cluster.hosts.names("etcd")) == (("cp2",), ("etcd2",))
    assert scales(cluster)


@pytest.mark.costly
def test_a_reboot_takes_the_declared_time(tank_simulation):
    topology = ControlPlaneConfig(hosts=3)
    cluster = tank_simulation(machine=FullMachine, control_plane=topology, durations={"boot": 75})
    assert cluster.hosts.reboot("cp1")
    assert not cluster.heal()
    cluster.run_for(74)
    assert cluster.hosts.status("cp1").why_not_ready == "host cp1 is booting"
    cluster.run_for(1)
    assert cluster.hosts.status("cp1").has_booted
    assert cluster.hosts.wait_until_ready("cp1", within=3)


def test_only_power_on_ends_a_shutdown(full):
    cluster = full()
    assert cluster.inject("crash_host", "cp2") and cluster.hosts.shut_down("cp2")
    assert cluster.hosts.power_on("cp2").error == "host cp2 has no power"
    assert cluster.heal() and cluster.converge()
    assert not cluster.state.has_power("cp2") and not cluster.hosts.reboot("cp2")
    assert cluster.hosts.power_on("cp2") and cluster.hosts.wait_until_ready("cp2", within=35)


def test_a_host_that_loses_power_while_it_boots_waits_for_the_repair(full):
    cluster = full()
    assert cluster.hosts.reboot("cp2") and cluster.inject("crash_host", "cp2")
    assert not cluster.hosts.wait_until_booted("cp2", within=60)
    assert cluster.heal() and cluster.hosts.wait_until_ready("cp2", within=5)


def test_a_reinstalled_host_has_lost_its_member(full):
    cluster = full()
    assert cluster.inject("crash_host", "cp3") and cluster.hosts.remove("cp3")
    assert cluster.converge() and cluster.hosts.status("cp3").is_removed
    assert cluster.hosts.power_on("cp3").error == "host cp3 is removed"

    assert cluster.hosts.add("cp3") and cluster.hosts.wait_until_booted("cp3")
    assert cluster.hosts.add("cp3").error == "host cp3 already exists"
    assert not cluster.hosts.wait_until_ready("cp3", within=20)
    assert not cluster.etcdctl.member_add(host="cp3")
    assert cluster.etcdctl.member_remove(3) and cluster.etcdctl.member_add(host="cp3")
    assert cluster.hosts.wait_until_ready("cp3", within=10)


@pytest.mark.costly
def test_spare_members_limits_the_additions(full):
    cluster = full(hosts=1, spare_members=1)
    join(cluster)
    with pytest.raises(BadInput, match=r"raise ControlPlaneConfig\(spare_members=\.\.\.\)"):
        cluster.etcdctl.member_add()


@pytest.mark.costly
def test_a_host_of_a_dump_takes_its_node_with_it(tank_simulation):
    cluster = tank_simulation(["web.yaml", "dump.yaml"], machine=FullMachine)
    assert cluster.hosts.reboot("m1")
    cluster.run_for(20)
    assert not cluster.state.plane.processes["kubelet-m1"].up
    assert cluster.hosts.wait_until_ready("m1", within=20)
    assert cluster.state.plane.processes["kubelet-m1"].up

    leave(cluster, "m2", join(cluster, zone="b"))
    assert cluster.converge()
    assert [each.metadata.name for each in cluster.state.objects("Node")] == ["m1", "m3", "w1"]
    assert cluster.hosts.names() == ("m1", "m3", "cp4") and scales(cluster)


@pytest.mark.costly
def test_replace_node_warns_of_a_host(tank_simulation):
    with pytest.warns(UserWarning, match=r"host \(m1, m2, m3\)"):
        cluster = tank_simulation(
            "dump.yaml", machine=FullMachine, user_operations=["replace_node"], check_model=False
        )
    with pytest.warns(UserWarning, match=r"host \(m1\) by a plain node.*hosts.add") as warned:
        assert cluster.kubectl.replace_node("w1", wait=False)
        assert cluster.kubectl.replace_node("m1", wait=False)
    assert len(warned) == 1


@pytest.mark.costly
def test_upgrade_nodes_leaves_out_the_hosts(tank_simulation):
    cluster = tank_simulation(["web.yaml", "dump.yaml"], machine=FullMachine)
    cluster.claim(writes_succeed(within=0))
    assert cluster.kubectl.upgrade_nodes().new_nodes == ("w1-new",)
    assert all(each.is_ready for each in cluster.state.hosts())


def test_has_power_knows_nodes_in_every_model(tank_simulation):
    cluster = tank_simulation("web.yaml")
    assert cluster.inject("crash_node", "n1")
    assert [cluster.state.has_power(each) for each in ("n1", "n2")] == [False, True]
    with pytest.raises(QueryError, match="no node or host 'cp1'"):
        cluster.state.has_power("cp1")


@pytest.mark.costly
def test_a_trace_keeps_every_operation(full):
    cluster = full(spare_members=4)
    hosts = cluster.hosts
    assert hosts.add() and hosts.reboot("cp4") and hosts.shut_down("cp4")
    assert hosts.power_on("cp4") and hosts.remove("cp4")
    run, shipped = cluster.current_run, read_trace(shipped_traces("full-K6")[0])
    trace = evolve(shipped, config=run.config, actions=tuple(run.actions), digests=())
    loaded = load_trace(dump_trace(trace), "trace")
    assert (loaded.config, loaded.actions) == (trace.config, trace.actions)


@pytest.mark.costly
def test_mistakes_raise_an_error_with_the_fix(full, tank_simulation):
    hosts = full().hosts
    for call, message in [
        (lambda: hosts.reboot("cp9"), "unknown host 'cp9'"),
        (lambda: hosts.remove(3), "expected the name of a host"),
        (lambda: hosts.add(4), "expected a name and a zone"),
        (lambda: hosts.add(role="worker"), "unknown role 'worker'"),
        (lambda: hosts.add(role="etcd"), "no hosts with the role etcd; leave out role"),
        (lambda: hosts.wait_until_ready("cp1", within=-1), "within=-1"),
        (lambda: hosts.remove("cp3") and hosts.add("cp3", zone="x"), "another zone or role"),
        (lambda: tank_simulation(machine=FullMachine).hosts, r"ControlPlaneConfig\(hosts=3\)"),
    ]:
        with pytest.raises(BadInput, match=message):
            call()
