"""The query ``failing_requests``, on each path and for each reason."""

import pytest

from tests.stateful.traffic_apps import app, http_route, ingress, manifest, timing, write
from wavetank import FrozenMap, QueryError, Requested
from wavetank.model.api.selectors import Taint
from wavetank.model.assembled.full_state import FullConfig
from wavetank.model.assembled.network import NetworkConfig
from wavetank.model.cluster.config import example_node
from wavetank.model.cluster.traffic import Ask, AskFromOutside, Browse
from wavetank.model.evolve import evolve
from wavetank.model.services.load_balancer import EXCLUDE_LABEL, is_load_balancer_member
from wavetank.stateful import FullMachine, NetworkMachine


@pytest.fixture
def start(tank_simulation, tmp_path):
    def simulate(documents, config=None, **options):
        return tank_simulation(write(tmp_path, documents), config=config or timing(), **options)

    return simulate


def causes(cluster, target="web", **options):
    return {(e.path, e.reason) for e in cluster.state.failing_requests(target, **options)}


def causes_during_rollout(cluster, target="web", **options):
    seen = set()
    cluster.kubectl.set_image("web", "web:2")
    cluster.run_until(lambda: seen.update(causes(cluster, target, **options)), within=60)
    return seen


def node_of(cluster, workload="web"):
    return cluster.state.pods_of(workload)[0].spec.node_name


PATHS = [
    ({}, ["cluster IP"]),
    ({"clusterIP": "None"}, ["DNS"]),
    ({"clusterIP": "None", "ports": []}, ["DNS"]),
    ({"type": "NodePort"}, ["cluster IP", "node port"]),
    ({"type": "LoadBalancer"}, ["cluster IP", "load balancer"]),
]


@pytest.mark.costly
@pytest.mark.parametrize(("service", "paths"), PATHS)
def test_rollout_needs_a_pre_stop_hook_that_outlasts_the_lag(start, service, paths):
    config = timing(opens_after=3, ports=(8080,))
    short = start(app(sleep=1, **service), config)
    assert causes(short) == set()
    assert causes_during_rollout(short) == {(path, "pod stopped") for path in paths}
    assert causes_during_rollout(start(app(sleep=3, **service), config)) == set()


@pytest.mark.slow
def test_pod_without_a_probe_gets_requests_before_it_listens(start):
    cluster = start(app(probe=False), timing(opens_after=10))
    cluster.kubectl.scale("web", 3)
    cluster.run_for(3 + 2)  # the container's creation, and the endpoint lag
    (failure,) = cluster.state.failing_requests("web")
    assert (failure.reason, failure.nodes) == ("pod not listening", ("n1", "n2", "n3"))
    assert str(failure) == (
        f"Service default/web:80 (cluster IP on n1, n2, n3): routed to pod {failure.pod}, "
        "which does not listen on port 8080 for another 8 s"
    )
    assert repr(failure) == f"<FailingRequest: {failure}>"


@pytest.mark.slow
@pytest.mark.parametrize("lag", [None, 2])
def test_crashed_node_fails_some_requests_until_it_is_not_ready(start, lag):
    cluster = start(app(), timing(lag))
    node = node_of(cluster)
    cluster.inject("crash_node", node)
    (failure,) = cluster.state.failing_requests("web")
    assert failure.reason == "node down"
    assert node in failure.message and node not in failure.nodes
    assert causes(cluster, allow_partial=True) == set()
    cluster.run_for(70)
    assert causes(cluster) == set()


@pytest.mark.costly
def test_full_model_has_the_query(tank_simulation):
    cluster = tank_simulation(machine=FullMachine, config=FullConfig(kube=timing()))
    assert causes(cluster) == set()
    cluster.kubectl.scale("web", 0)
    cluster.run_for(5)
    assert causes(cluster, allow_partial=True) == {("cluster IP", "no endpoints")}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("service", "path"),
    [
        ({"internalTrafficPolicy": "Local"}, "cluster IP"),
        ({"type": "NodePort", "externalTrafficPolicy": "Local"}, "node port"),
    ],
)
@pytest.mark.parametrize("lag", [None, 2])
def test_local_policy_drops_requests_on_nodes_without_a_pod(start, service, path, lag):
    cluster = start(app(replicas=1, **service), timing(lag))
    (failure,) = cluster.state.failing_requests("web")
    assert (failure.path, failure.reason) == (path, "no endpoints")
    assert {*failure.nodes} == {"n1", "n2", "n3"} - {node_of(cluster)}
    assert "TrafficPolicy is Local" in failure.message


@pytest.mark.slow
def test_load_balancer_keeps_cordoned_nodes_and_drops_excluded_ones(start):
    cluster = start(app(replicas=1, type="LoadBalancer", externalTrafficPolicy="Local"))
    node = node_of(cluster)
    cluster.kubectl.cordon(node)
    assert causes(cluster) == set()
    stored = cluster.state.get("Node", node)
    labels = stored.metadata.labels.set(EXCLUDE_LABEL, "")
    cluster.kubectl.apply(evolve(stored, metadata=evolve(stored.metadata, labels=labels)))
    assert causes(cluster) == {("load balancer", "no entry")}


def test_load_balancer_membership():
    node = example_node("n1", "a")
    tainted = evolve(node.spec, taints=(Taint("ToBeDeletedByClusterAutoscaler", "", "NoSchedule"),))
    labelled = evolve(node.metadata, labels=FrozenMap({EXCLUDE_LABEL: "false"}))
    assert is_load_balancer_member(evolve(node, metadata=labelled))
    assert not is_load_balancer_member(evolve(node, spec=tainted))
    assert not is_load_balancer_member(
        evolve(node, metadata=evolve(labelled, deletion_timestamp=1))
    )


@pytest.mark.slow
def test_ingresses_and_routes_are_targets_and_paths_of_their_service(start):
    route = http_route({"name": "web", "port": 80}, {"name": "canary", "port": 80, "weight": 0})
    cluster = start([*app(sleep=0), ingress(), route])
    assert causes(cluster) == causes(cluster, "store") == set()
    cluster.kubectl.scale("web", 1)
    cluster.run_for(1)
    by_ingress = {("Ingress default/shop", "pod stopped")}
    by_route = {("HTTPRoute default/store", "pod stopped")}
    for name in (
        "shop",
        "ingress/shop",
        "Ingress/default/shop",
        cluster.state.get("Ingress", "shop"),
    ):
        assert causes(cluster, name) == by_ingress
    assert causes(cluster, "httproute/store") == by_route
    assert causes(cluster, "default/web:80") == {
        ("cluster IP", "pod stopped"),
        *by_ingress,
        *by_route,
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("proxy", "message"),
    [
        (ingress(service="wbe"), "the Service does not exist"),
        (ingress(port=8080), "the Service has no port 8080"),
        (http_route(), "it has no Service as a backend"),
    ],
)
def test_missing_backend(start, proxy, message):
    (failure,) = start([*app(), proxy]).state.failing_requests(proxy["metadata"]["name"])
    assert (failure.reason, failure.message) == ("not found", message)


@pytest.mark.slow
def test_deleted_service_fails_and_external_name_answers(start):
    external = manifest(
        "v1", "Service", "db", {"type": "ExternalName", "externalName": "a.example"}
    )
    cluster = start([*app(), external])
    assert causes(cluster, "db") == causes(cluster, needs={"web": ["db"]}) == set()
    cluster.kubectl.delete(cluster.state.get("Service", "web"))
    assert causes(cluster) == {("DNS", "not found")}


@pytest.mark.slow
def test_needs_are_transitive_and_may_form_a_cycle(start):
    cluster = start([*app(), *app("cart"), *app("redis", replicas=1)])
    needs = {"web": ["cart"], "cart": ["redis:80", "web"]}
    assert causes(cluster, needs=needs) == set()
    cluster.kubectl.scale("redis", 0)
    cluster.run_for(10)
    assert causes(cluster) == set()
    for allow_partial in (False, True):
        needs = {"web": "cart", "cart": ["redis"]} if allow_partial else needs
        (failure,) = cluster.state.failing_requests("web", needs=needs, allow_partial=allow_partial)
        assert (failure.path, failure.service) == ("call from default/cart", "default/redis")


@pytest.mark.slow
def test_needs_follow_the_pods_into_their_other_services(start):
    public = manifest("v1", "Service", "public", app()[1]["spec"])
    cluster = start([*app(), *app("cart", replicas=0), public])
    expected = {("call from default/web", "no endpoints")}
    assert causes(cluster, "public", needs={"web": ["cart"]}) == expected


@pytest.mark.slow
def test_policy_applies_to_the_calling_pod(start):
    spec = {
        "podSelector": {"matchLabels": {"app": "cart"}},
        "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "admin"}}}]}],
    }
    policy = manifest("networking.k8s.io/v1", "NetworkPolicy", "only-admin", spec)
    cluster = start([*app(), *app("cart"), *app("admin"), policy])
    assert causes(cluster, "cart") == causes(cluster, "admin", needs={"admin": ["cart"]}) == set()
    assert causes(cluster, needs={"web": ["cart"]}) == {("call from default/web", "denied")}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("stops_in", "seconds", "is_cut"),
    [(0, 3, False), (0, 4, True), (20, 23, False), (None, 29, True)],
)
def test_connection_must_end_before_the_pod_exits(start, stops_in, seconds, is_cut):
    cluster = start(app(sleep=5), timing(2, stops_in=stops_in))
    expected = {("cluster IP", "connection cut")} if is_cut else set()
    assert causes_during_rollout(cluster, connection_seconds=seconds) == expected


@pytest.mark.costly
def test_query_agrees_with_the_requests_of_the_network_model(start):
    ports = [{"port": 80, "targetPort": 8080, "nodePort": 30080}]
    documents = [*app(sleep=1, probe=False, type="NodePort", ports=ports), ingress()]
    cluster = start(documents, timing(2, NetworkConfig, opens_after=5), machine=NetworkMachine)
    model, verdicts = cluster.current_run.model, set()

    def compare(state):
        requests = {
            "cluster IP": [Ask(n, "web.default:80", i) for n in state.nodes for i in range(4)],
            "node port": [
                AskFromOutside(n, "web.default:80", i) for n in state.nodes for i in range(4)
            ],
            "Ingress default/shop": [Browse("any.example/", i) for i in range(4)],
        }
        failed = {
            path
            for path, actions in requests.items()
            for action in actions
            for seen in model.step(state, action).observed
            if isinstance(seen, Requested) and seen.outcome.fate != "answered"
        }
        assert {each.path for each in state.failing_requests("web")} == failed
        verdicts.add(bool(failed))

    cluster.kubectl.set_image("web", "web:2")
    cluster.run_until(compare, within=15)
    assert verdicts == {False, True}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("target", "options", "message"),
    [
        ("wbe", {}, "no Service, Ingress or route 'wbe' .*did you mean 'web'"),
        ("ingress/shp", {}, "no Ingress 'shp' .*did you mean 'ingress/shop'"),
        ("other/web", {}, "no Service, Ingress or route 'other/web'"),
        ("web:8080", {}, "Service default/web has no port '8080'.*80"),
        ("web:", {}, "has no port ''"),
        ("shop:80", {}, "only a Service takes a port"),
        (None, {}, "expected a Service, Ingress or route"),
        ("web", {"needs": ["web"]}, "needs: expected"),
        ("web", {"needs": {"web": ["crat"]}}, "no Service, Ingress or route 'crat'"),
        ("web", {"needs": {"shop": ["web"]}}, "needs: expected a Service, found Ingress"),
        ("web", {"connection_seconds": -1}, "connection_seconds: expected whole seconds"),
    ],
)
def test_invalid_argument(start, target, options, message):
    with pytest.raises(QueryError, match=message):
        start([*app(), ingress()]).state.failing_requests(target, **options)
