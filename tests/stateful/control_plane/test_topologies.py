"""The option ``control_plane``: its defaults, its errors, and its place in traces."""

from unittest.mock import patch

import pytest
from attrs import evolve

from tests.stateful.control_plane.observe import holder, scales, seconds_until
from tests.support.shipped_traces import shipped_traces
from wavetank import BadInput, ControlPlaneConfig, FullConfig, RaftConfig
from wavetank.core.traces.trace import TRACE_VERSION
from wavetank.core.traces.trace_file import dump_trace, load_trace, read_trace
from wavetank.core.variants import warm_ups
from wavetank.stateful import FullMachine


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"hosts": 8}, "hosts: expected a number up to 7"),
        ({"hosts": "cp1"}, "hosts: expected a number"),
        ({"hosts": ["a", "a"]}, "each needs a name of its own"),
        ({"etcd": "managed"}, "stacked"),
        ({"etcd_hosts": 3}, 'needs etcd="external"'),
        ({"election_timeout": 0.5}, "expected whole seconds"),
        ({"renew_deadline": 15}, "lease_duration: must be greater than renew_deadline"),
        ({"retry_period": 9}, "1.2 times retry_period"),
        ({"quota": "much"}, "quota: expected bytes"),
    ],
)
def test_an_invalid_control_plane_is_rejected(options, message):
    with pytest.raises(ValueError, match=message):
        ControlPlaneConfig(**options)


@pytest.mark.slow
@pytest.mark.parametrize("quota", [1, 30_000])
def test_a_quota_that_the_start_exceeds_is_reported_at_once(full, quota):
    with (
        patch.object(warm_ups, "run_fair_round", wraps=warm_ups.run_fair_round) as rounds,
        pytest.raises(BadInput, match=f"etcd has reached its quota of {quota:,} bytes; raise"),
    ):
        full(hosts=1, quota=quota)
    assert 0 < rounds.call_count <= 3


@pytest.mark.slow
def test_a_tiny_quota_is_reported_before_a_search_from_a_cold_start():
    class Cold(FullMachine):
        control_plane = ControlPlaneConfig(hosts=3, quota="1Ki")

    with pytest.raises(BadInput, match="cannot start: etcd has reached its quota of 1,024 bytes"):
        Cold()


def test_stacked_etcd_needs_the_whole_stack(tank_simulation):
    with pytest.raises(BadInput, match="use FullMachine"):
        tank_simulation("web.yaml", control_plane=ControlPlaneConfig(hosts=3))


@pytest.mark.costly
def test_the_control_plane_nodes_of_a_dump_are_the_hosts(tank_simulation):
    cluster = tank_simulation(["web.yaml", "dump.yaml"], machine=FullMachine)
    topology = cluster.state.config.kube.control_plane
    assert [(h.name, h.zone) for h in topology.hosts] == [("m1", "a"), ("m2", "b"), ("m3", "b")]
    assert topology.is_stacked and holder(cluster) == "m1"

    assert cluster.inject("crash_node", "m1")
    assert 15 <= seconds_until(cluster, lambda: holder(cluster) == "m2") <= 20
    cluster.heal()
    assert cluster.inject("lose_zone", "b")
    cluster.run_for(5)
    assert cluster.state.leader() is None
    cluster.heal()
    cluster.run_for(30)
    assert scales(cluster)


@pytest.mark.slow
def test_kube_keeps_a_managed_control_plane_for_a_dump(tank_simulation):
    cluster = tank_simulation(["web.yaml", "dump.yaml"])
    assert cluster.state.config.control_plane is None
    assert cluster.inject("lose_zone", "b")
    assert cluster.kubectl.scale("web", 3)
    assert cluster.run_until(lambda state: len(state.objects("Pod")) == 3, within=0)


@pytest.mark.costly
def test_a_trace_keeps_the_hosts_and_every_action(full):
    cluster = full(etcd="external", etcd_hosts={"e1": "a", "e2": "b", "e3": "c"}, quota="1Gi")
    snapshot = cluster.etcdctl.snapshot_save()
    assert cluster.inject("cut_host", "e1") and cluster.inject("slow_disk", 2, 2)
    cluster.api_client().create("probe")
    cluster.heal()
    assert cluster.etcdctl.snapshot_restore(snapshot, bump_revision=1000)
    cluster.run_for(5)
    run = cluster.current_run
    shipped = evolve(read_trace(shipped_traces("full-K6")[0]), version=TRACE_VERSION)
    trace = evolve(shipped, config=run.config, actions=tuple(run.actions), digests=())
    loaded = load_trace(dump_trace(trace), "trace")
    assert (loaded.config, loaded.actions) == (trace.config, trace.actions)


@pytest.mark.costly
def test_a_chosen_number_of_members_outranks_the_nodes_of_a_dump(tank_simulation):
    config = FullConfig(raft=RaftConfig(members=5))
    cluster = tank_simulation(["web.yaml", "dump.yaml"], machine=FullMachine, config=config)
    assert cluster.inject("crash", 2) and cluster.inject("crash", 3) and scales(cluster)
    with pytest.raises(BadInput, match=r"etcd has 3 hosts, but config has RaftConfig\(members=5"):
        topology = ControlPlaneConfig(hosts=3)
        tank_simulation("web.yaml", machine=FullMachine, config=config, control_plane=topology)


@pytest.mark.costly
def test_a_spare_server_is_no_target_and_no_endpoint(full):
    cluster = full()
    with pytest.raises(BadInput, match="etcd has no member 4; its members are 1, 2, 3"):
        cluster.inject("crash", 4)
    assert not cluster.etcdctl.snapshot_save(endpoint=4)
    assert cluster.etcdctl.member_remove(3) and not cluster.etcdctl.endpoint_status(3)
