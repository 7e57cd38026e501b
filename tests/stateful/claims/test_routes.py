"""Which backends a request can reach: Ingresses, retries, topology hints and missing Nodes."""

from collections import Counter

import pytest

from tests.stateful.traffic_apps import app, http_route, ingress, write
from wavetank.model.services.ingress import SERVICE_UPSTREAM_ANNOTATION
from wavetank.model.services.topology_routing import hint_names
from wavetank.stateful import NetworkMachine

pytestmark = pytest.mark.slow

MODE, OLD_MODE = (f"service.kubernetes.io/topology-{each}" for each in ("mode", "aware-hints"))


@pytest.fixture
def start(tank_simulation, tmp_path):
    return lambda documents, **options: tank_simulation(write(tmp_path, documents), **options)


def annotated(document, annotations):
    return document | {"metadata": document["metadata"] | {"annotations": annotations}}


def node_of(cluster):
    return cluster.state.pods_of("web")[0].spec.node_name


@pytest.mark.parametrize(
    ("proxy", "paths"),
    [
        (ingress(), ["Ingress default/shop"]),
        (http_route({"name": "web", "port": 80}), ["HTTPRoute default/store"]),
        (annotated(ingress(), {SERVICE_UPSTREAM_ANNOTATION: "true"}), []),
    ],
)
def test_only_kube_proxy_falls_back_to_a_terminating_pod(start, proxy, paths):
    cluster = start([*app(replicas=1, sleep=25), proxy], durations={"startup": 20, "endpoints": 2})
    cluster.kubectl.drain(node_of(cluster))
    cluster.run_for(5)
    assert [each.path for each in cluster.state.failing_requests("web")] == paths


def nodes(*zones, cpu="2"):
    return [
        {
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": {
                "name": f"n{number}",
                "labels": {
                    "kubernetes.io/hostname": f"n{number}",
                    **({"topology.kubernetes.io/zone": zone} if zone else {}),
                },
            },
            "status": {"allocatable": {"cpu": cpu, "memory": "4Gi", "pods": "110"}},
        }
        for number, zone in enumerate(zones, 1)
    ]


def spread(replicas, annotations=None, **service):
    """Return an application with as many pods in each zone."""
    deployment, service = app(replicas=replicas, **service)
    deployment["spec"]["template"]["spec"]["topologySpreadConstraints"] = [
        {
            "maxSkew": 1,
            "topologyKey": "topology.kubernetes.io/zone",
            "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": {"matchLabels": {"app": "web"}},
        }
    ]
    return [deployment, annotated(service, annotations or {})]


@pytest.mark.parametrize(
    ("documents", "stranded"),
    [
        (spread(2), 0),
        (spread(2, trafficDistribution="PreferSameZone"), 1),
        (spread(4, trafficDistribution="PreferSameZone"), 0),
        (spread(2, {MODE: "Auto"}), 1),
        (spread(4, internalTrafficPolicy="Local"), 0),
        (spread(2, internalTrafficPolicy="Local"), 2),
        (spread(2, sessionAffinity="ClientIP"), 3),
    ],
)
def test_retries_stay_with_the_backends_of_the_clients_node(start, documents, stranded):
    cluster = start([*documents, *nodes("a", "b", "a", "b")])
    cluster.inject("crash_node", node_of(cluster))
    failures = cluster.state.failing_requests("web", allow_partial=True)
    assert len({node for each in failures for node in each.nodes}) == stranded
    assert all("retries do not reach a pod that answers" in e.message for e in failures if e.pod)


def hints(cluster):
    endpoints = (e for each in cluster.state.objects("EndpointSlice") for e in each.endpoints)
    return Counter(zone for each in endpoints for zone in hint_names(each, "forZones"))


@pytest.mark.parametrize(
    ("replicas", "annotations", "zones", "expected"),
    [
        (3, {MODE: "Auto"}, "ab", {}),  # one zone's endpoint would be overloaded
        (1, {MODE: "Auto"}, "ab", {}),
        (2, {MODE: "Auto"}, "aa", {}),
        (2, {MODE: "Auto"}, ("a", "b", ""), {}),
        (4, {MODE: "auto"}, "aaab", {"a": 3, "b": 1}),
        (3, {MODE: "Disabled", OLD_MODE: "Auto"}, "ab", {}),
        (3, {MODE: "Auto", OLD_MODE: "Disabled"}, "ab", {"a": 2, "b": 1}),
    ],
)
def test_topology_mode_overrides_traffic_distribution(
    start, replicas, annotations, zones, expected
):
    documents = spread(replicas, annotations, trafficDistribution="PreferSameZone")
    assert hints(start([*documents, *nodes(*zones)])) == expected


def test_automatic_hints_follow_the_nodes(start):
    cluster = start([*spread(2), *nodes("a", "b")])
    cluster.kubectl.patch("service/web", {"metadata": {"annotations": {MODE: "Auto"}}})
    cluster.run_for(1)
    assert hints(cluster) == {"a": 1, "b": 1}
    label = {"node-role.kubernetes.io/control-plane": ""}
    cluster.kubectl.patch("node/n1", {"metadata": {"labels": label}})
    cluster.run_for(1)
    assert not hints(cluster)


@pytest.mark.parametrize(
    ("service", "is_kept"),
    [
        ({}, False),
        ({"trafficDistribution": "PreferSameZone"}, False),
        ({"publishNotReadyAddresses": True}, True),
    ],
)
def test_a_pod_on_a_missing_node_loses_its_endpoint_at_the_next_sync(start, service, is_kept):
    cluster = start([*app(**service), *app("cart", replicas=1)], check_model=True)

    def has_endpoint():
        slices = cluster.state.objects("EndpointSlice")
        return any(e.node_name == node and "web" in e.pod for s in slices for e in s.endpoints)

    cluster.kubectl.delete_node(node := node_of(cluster), drain_timeout=0)
    cluster.run_for(1)
    assert has_endpoint()
    cluster.kubectl.scale("web", 3)
    cluster.run_for(1)
    assert has_endpoint() is is_kept


@pytest.mark.costly
def test_a_zone_without_pods_borrows_an_endpoint(start):
    deployment, service = app(replicas=3)
    documents = [deployment, annotated(service, {MODE: "Auto"}), *nodes(*"aaab")]
    cluster = start(documents, durations={"endpoints": 1}, machine=NetworkMachine, check_model=True)
    cluster.kubectl.drain("n4")
    cluster.run_for(10)
    assert hints(cluster) == {"a": 2, "b": 1}
