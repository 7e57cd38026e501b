"""A client keeps its API server until its connection ends, under each kind of endpoint."""

import re

import pytest

from tests.stateful.control_plane.observe import not_ready, seconds_until
from wavetank import (
    ControlPlaneConfig,
    CrashHost,
    FrozenMap,
    FullConfig,
    KubeConfig,
    Node,
    ObjectMeta,
    Restrictions,
    controller,
)
from wavetank.core.errors import BadInput
from wavetank.core.runs.fair_schedule import FairSchedule
from wavetank.core.runs.run import Run
from wavetank.core.variants.control_plane import describe_control_plane, with_control_plane
from wavetank.invariants.checker import Checker
from wavetank.model.api.kind_names import QueryError
from wavetank.model.assembled.kube import kube_model
from wavetank.model.cluster.control_plane_health import why_writes_fail
from wavetank.model.cluster.routes import route_obstacle
from wavetank.stateful import FullMachine

NODES = ("n1", "n2", "n3")
IN_ORDER = {"n1": "cp1", "n2": "cp2", "n3": "cp3"}


def servers(cluster):
    return [cluster.state.api_server_of(node) for node in NODES]


def seconds_until_move(cluster, client):
    server = cluster.state.api_server_of(client)
    return seconds_until(cluster, lambda state: state.api_server_of(client) != server)


@pytest.mark.costly
def test_the_kubelets_start_on_every_api_server_unless_routes_name_them(full):
    assert sorted(servers(full())) == ["api-1", "api-2", "api-3"]
    cluster = full(routes={"n1": "cp3", "n2": "api-3"})
    assert servers(cluster)[:2] == ["api-3", "api-3"]
    with pytest.raises(QueryError, match="no node or process 'n4' exists"):
        cluster.state.api_server_of("n4")


@pytest.mark.costly
def test_a_kubelet_stays_on_an_api_server_without_a_member_until_that_is_restarted(full):
    cluster = full(routes=IN_ORDER)
    start = cluster.state.clock
    assert cluster.inject("crash", 2)
    assert 45 <= seconds_until(cluster, not_ready) <= 60
    assert not_ready(cluster.state) == ["n2"]
    assert not cluster.api_client("cp2").is_in_rotation()
    obstacle = route_obstacle(cluster.state.plane, "kubelet-n2")
    assert obstacle.text == "kubelet-n2 keeps its connection to API server api-2"
    assert "closes_connections=True" in obstacle.remedy
    assert cluster.run_until(lambda state: not not_ready(state), within=90)
    assert cluster.state.api_server_of("n2") != "api-2"
    assert 118 <= cluster.state.clock - start <= 125  # 121 s in the recording


@pytest.mark.costly
def test_a_balancer_that_closes_connections_keeps_the_nodes_ready(full):
    cluster = full(routes="cp2", closes_connections=True)
    assert cluster.inject("crash", 2)
    assert seconds_until_move(cluster, "n1") == 12
    assert set(servers(cluster)) == {"api-1", "api-3"}
    assert not cluster.run_until(not_ready, within=70)


@pytest.mark.costly
def test_a_port_check_leaves_a_broken_api_server_in_the_rotation(full):
    cluster = full(routes=IN_ORDER, health_check="port", closes_connections=True)
    assert cluster.inject("crash", 2)
    assert cluster.run_until(not_ready, within=60)
    calls = [cluster.api_client().create(name, wait=False) for name in "abc"]
    cluster.run_for(1)
    assert [each.server for each in calls if not each] == ["api-2"]


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["pause_host", "crash_host"])
def test_a_kubelet_leaves_a_silent_host_before_its_grace_period_ends(full, fault):
    cluster = full(routes=IN_ORDER)
    cluster.run_for(14)
    assert cluster.inject(fault, "cp2")
    assert not cluster.run_until(not_ready, within=40)
    assert seconds_until_move(cluster, "n2") == 1  # 45 s after its heartbeat
    assert not cluster.run_until(not_ready, within=30)
    cluster.heal()
    cluster.run_for(30)
    assert "api-2" not in servers(cluster)


@pytest.mark.slow
def test_a_kubelet_leaves_a_crashed_api_server_at_once_and_outlasts_a_short_pause(full):
    cluster = full(routes=IN_ORDER)
    assert cluster.inject("pause_host", "cp3")
    cluster.run_for(20)
    cluster.heal()
    assert cluster.inject("crash_api_server", "api-2")
    cluster.run_for(1)
    assert servers(cluster) == ["api-1", "api-1", "api-3"]


@pytest.mark.slow
def test_a_restarted_kubelet_gets_an_api_server_in_the_rotation(full):
    cluster = full(routes=IN_ORDER)
    assert cluster.inject("crash", 2)
    cluster.run_for(15)
    assert cluster.inject("crash_process", "kubelet-n2")
    assert cluster.heal("crash_process", "kubelet-n2")
    assert cluster.state.api_server_of("n2") != "api-2"


@pytest.mark.costly
def test_after_a_rolling_restart_no_kubelet_uses_the_last_host(full):
    cluster = full()
    for host in ("cp1", "cp2", "cp3"):
        assert cluster.hosts.reboot(host)
        assert not cluster.run_until(not_ready, within=60)
    assert cluster.state.host("cp3").is_in_rotation
    assert "api-3" not in servers(cluster)


@pytest.mark.slow
def test_writes_fail_until_the_balancer_has_taken_an_api_server_back(full):
    cluster = full()
    assert cluster.inject("crash", 2) and cluster.inject("crash", 3)
    cluster.run_for(20)
    cluster.heal()
    assert cluster.run_until(cluster.api_client("cp1").is_ready, within=5)
    assert why_writes_fail(cluster.state.plane) == "the balancer has dropped all API servers"
    assert seconds_until(cluster, lambda state: not why_writes_fail(state.plane)) == 4


@pytest.mark.costly
def test_the_loss_of_a_fixed_host_stops_all_outside_clients(full):
    cluster = full(endpoint="host", endpoint_host="cp2")
    assert set(servers(cluster)) == {"api-2"}
    assert cluster.inject("crash_host", "cp2")
    assert cluster.run_until(lambda state: len(not_ready(state)) == 3, within=60)
    assert why_writes_fail(cluster.state.plane).endswith(
        "the control-plane endpoint is host cp2 alone"
    )
    assert not cluster.api_client().create("outside")
    assert not cluster.kubectl.scale("web", 3)
    assert cluster.api_client("cp1").create("direct")


@pytest.mark.costly
@pytest.mark.parametrize(("fault", "seconds"), [(("crash_host", "cp2"), 4), (("crash", 2), 30)])
def test_a_virtual_ip_takes_its_clients_along_and_returns(full, fault, seconds):
    cluster = full(endpoint="virtual_ip", endpoint_host="cp2")
    assert cluster.inject(*fault)
    assert "host cp2 holds the virtual IP" in why_writes_fail(cluster.state.plane)
    assert seconds_until_move(cluster, "n1") == seconds
    assert set(servers(cluster)) == {"api-1"}
    assert cluster.kubectl.scale("web", 3)
    cluster.heal()
    assert seconds_until_move(cluster, "n1") <= 10
    assert set(servers(cluster)) == {"api-2"}


def reconcile_nothing(view, key):
    yield from ()


@pytest.mark.slow
def test_a_users_controller_goes_through_the_kubernetes_service():
    model = kube_model([controller("operator", "ConfigMap", reconcile_nothing)])
    topology = ControlPlaneConfig(hosts=3, etcd="external", endpoint="host")
    config = with_control_plane(KubeConfig(), topology)
    config = Restrictions(True, {"crash_host": 1}).apply(model, config)
    run = Run(model, config, Checker.of(model, ()))
    schedule = FairSchedule(model, lambda: run.state)

    def take(actions):
        for action in actions:
            before = run.state
            run.step(action)
            schedule.note(before, action, run.state)

    replicas = ["operator", "operator#2", "operator#3"]
    client = next(each for each in replicas if run.state.api_server_of(each) == "api-1")
    take([CrashHost("cp1")])
    assert run.state.processes[client].up
    take(schedule.run_for(45))
    assert run.state.api_server_of(client) != "api-1"
    assert run.state.controller_leader("operator")
    assert run.state.api_server_of("n1") == "api-1"


@pytest.mark.costly
def test_a_kubelet_on_a_host_uses_only_that_host(tank_simulation):
    config = ControlPlaneConfig(hosts=NODES, closes_connections=True)
    cluster = tank_simulation("web.yaml", machine=FullMachine, control_plane=config)
    assert servers(cluster) == ["api-1", "api-2", "api-3"]
    assert cluster.inject("crash_api_server", "api-2")
    assert cluster.run_until(not_ready, within=60)
    assert not_ready(cluster.state) == ["n2"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"endpoint": "vip"}, "endpoint: expected one of 'balancer', 'virtual_ip', 'host'"),
        ({"health_check": "tcp"}, "health_check: expected one of 'readiness', 'port'"),
        ({"closes_connections": "yes"}, "closes_connections: expected True or False"),
        ({"routes": ["cp1"]}, "routes: expected a host, or the host of each node"),
        ({"routes": {"n1": 1}}, "routes: expected a host, or the host of each node"),
        ({"endpoint_host": "cp1"}, 'endpoint_host: needs endpoint="host" or'),
        ({"endpoint": "host", "health_check": "port"}, "health_check: cannot be set with"),
        ({"endpoint": "host", "routes": "cp1"}, "routes: cannot be set with"),
        ({"endpoint": "virtual_ip", "closes_connections": True}, "which has no balancer"),
        ({"endpoint": "host", "endpoint_host": "cp4"}, "endpoint_host: expected one of cp1, cp2"),
        ({"endpoint": "host", "hosts": 0}, 'endpoint: "host" needs hosts'),
        ({"routes": "cp4"}, "routes: expected one of cp1, cp2, cp3, api-1"),
        ({"routes": {"n9": "cp1"}}, "routes: no node 'n9' exists"),
        ({"routes": {"n1": "n2"}, "hosts": NODES}, "uses only its own API server"),
    ],
)
def test_a_bad_endpoint_is_rejected(options, message):
    with pytest.raises((ValueError, BadInput), match=re.escape(message)):
        with_control_plane(FullConfig(), ControlPlaneConfig(**{"hosts": 3, **options}))


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({}, "checks readiness and keeps open connections, with the kubelets spread evenly"),
        (
            {"health_check": "port", "routes": "cp2"},
            "only the port and keeps open connections",
        ),
        ({"endpoint": "virtual_ip"}, "a virtual IP that prefers cp1 and checks readiness"),
        ({"endpoint": "host", "endpoint_host": "cp3"}, "host cp3 alone"),
    ],
)
def test_a_pass_states_the_endpoint(options, words):
    topology = ControlPlaneConfig(hosts=3, etcd="external", **options)
    assert words in "\n".join(describe_control_plane(with_control_plane(KubeConfig(), topology)))


@pytest.mark.costly
def test_a_grace_period_of_40_seconds_ends_before_a_kubelet_leaves_a_silent_host(tank_simulation):
    config = FullConfig(kube=KubeConfig(flags=FrozenMap({"node-monitor-grace-period": 40})))
    topology = ControlPlaneConfig(hosts=3, routes=IN_ORDER)
    cluster = tank_simulation(
        "web.yaml", machine=FullMachine, config=config, control_plane=topology, check_model=True
    )
    assert cluster.inject("crash_host", "cp2")
    assert 40 <= seconds_until(cluster, not_ready) <= 45
    assert [node.status.ready == "True" for node in cluster.state.objects("Node")] == [
        True,
        False,
        True,
    ]
    assert cluster.run_until(lambda state: not not_ready(state), within=20)


def test_the_kubelets_of_hosts_do_not_crowd_the_others_onto_one_api_server():
    names = ("a-host", "a-worker", "b-host", "b-worker")
    nodes = tuple(Node(ObjectMeta(name)) for name in names)
    topology = ControlPlaneConfig(hosts=("a-host", "b-host"), etcd="external")
    state = kube_model().start(with_control_plane(KubeConfig(nodes=nodes), topology))
    assert state.api_server_of("a-worker") != state.api_server_of("b-worker")


@pytest.mark.costly
def test_no_heartbeat_is_skipped_until_a_kubelet_that_has_moved_reports_its_node_ready(full):
    cluster = full(routes={"n1": "cp3", "n2": "cp3", "n3": "cp1"})
    start = cluster.state.clock
    assert cluster.inject("cut_host", "cp1")
    assert cluster.inject("crash_api_server", "api-2")
    assert cluster.run_until(not_ready, within=90)
    assert cluster.run_until(lambda state: not not_ready(state), within=90)
    assert cluster.state.clock - start == 121
