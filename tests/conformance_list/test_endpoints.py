"""Endpoints and EndpointSlices."""

from tests.conformance_list.objects import (
    container,
    manifest,
    pod,
    service,
)
from tests.conformance_list.results import cannot_be_expressed
from tests.conformance_list.traffic import responders, start_network

SERVICE_NAME = "kubernetes.io/service-name"


def slices_of(cluster, name):
    return cluster.list("EndpointSlice", **{SERVICE_NAME: name})


def in_slices(cluster, name="web"):
    """Return the addresses and ports that are ready in a Service's EndpointSlices."""
    return {
        (endpoint["addresses"][0], port["port"])
        for each in slices_of(cluster, name)
        for endpoint in each["endpoints"] or ()
        for port in each["ports"] or ()
        if endpoint["conditions"]["ready"]
    }


def in_endpoints(cluster, name="web"):
    """Return the addresses and ports that are ready in a Service's Endpoints."""
    return {
        (address["ip"], port["port"])
        for subset in cluster.get(f"Endpoints/{name}")["subsets"] or ()
        for address in subset.get("addresses", ())
        for port in subset["ports"]
    }


def assert_targets(cluster, name, **ports_by_pod):
    cluster.run_for(5)
    expected = {
        (cluster.get(f"Pod/{each}")["status.podIP"], port) for each, port in ports_by_pod.items()
    }
    assert in_slices(cluster, name) == expected
    assert in_endpoints(cluster, name) == expected


def listener(name, port, port_name="http"):
    return pod(name, container(ports=[{"name": port_name, "containerPort": port}]))


def assert_routes_by_own_slices(cluster, first, second):
    """Check that each port of a Service without a selector reaches the pod in its slice."""
    pods = {80: first, 81: second}
    cluster.apply(
        service(selector=None, ports=[{"name": f"port{port}", "port": port} for port in pods])
    )
    for port, name in pods.items():
        endpoint = {
            "addresses": [cluster.get(f"Pod/{name}")["status.podIP"]],
            "conditions": {"ready": True},
        }
        cluster.apply(
            manifest(
                "EndpointSlice",
                f"web-{port}",
                "discovery.k8s.io/v1",
                {"labels": {SERVICE_NAME: "web"}},
                addressType="IPv4",
                endpoints=[endpoint],
                ports=[{"name": f"port{port}", "port": 8000 + port}],
            )
        )
    for port, name in pods.items():
        assert responders(cluster, f"web:{port}") == {name}


def test_191_kubernetes_default_endpoints_and_endpointslices(cluster):
    """The Endpoints and the EndpointSlice of `kubernetes` have the same addresses."""
    addresses = cluster.get("Endpoints/default/kubernetes")["subsets.0.addresses"]
    endpoints = cluster.get("EndpointSlice/default/kubernetes")["endpoints"]
    assert addresses
    assert {each["ip"] for each in addresses} == {each["addresses"][0] for each in endpoints}


def test_201_endpointslice_creation_deletion(cluster):
    """Slices list the matching pods, with one slice for each number of a named port."""
    cluster.apply(listener("a", 3000), listener("b", 3001))
    cluster.apply(service(ports=[{"port": 80, "targetPort": "http"}]))
    assert_targets(cluster, "web", a=3000, b=3001)
    assert len(slices_of(cluster, "web")) == 2
    for each in slices_of(cluster, "web"):
        cluster.delete(f"EndpointSlice/{each.name}")
    assert_targets(cluster, "web", a=3000, b=3001)


def test_202_endpointslice_empty_service(cluster):
    """A Service without pods has one empty slice, which is deleted with it."""
    cluster.apply(service())
    cluster.wait(lambda: slices_of(cluster, "web"))
    [empty] = slices_of(cluster, "web")
    assert not empty["endpoints"]
    manager = empty["metadata.labels"].get("endpointslice.kubernetes.io/managed-by")
    assert manager == "endpointslice-controller.k8s.io"
    cluster.delete("Service/web")
    cluster.wait(lambda: not slices_of(cluster, "web"))


def test_203_endpointslice_multiple_ips_multiple_ports(start):
    """A user's own slices route two ports to two pods."""
    assert_routes_by_own_slices(start_network(start, pod("a"), pod("b")), "a", "b")


def test_204_endpointslice_single_ip_multiple_ports(start):
    """A user's own slices route two ports to one pod."""
    assert_routes_by_own_slices(start_network(start, pod("a")), "a", "a")


def test_206_endpointslice_mirroring(cluster):
    """A slice mirrors a user's own Endpoints, until those are deleted."""
    cluster.apply(service(selector=None))
    for address in ("10.1.2.3", "10.2.3.4"):
        cluster.apply(
            manifest(
                "Endpoints",
                "web",
                subsets=[{"addresses": [{"ip": address}], "ports": [{"port": 80}]}],
            )
        )
        cluster.run_for(5)
        assert in_slices(cluster) == {(address, 80)}
    cluster.delete("Endpoints/web")
    cluster.wait(lambda: not slices_of(cluster, "web"))


def test_208_endpoints_creation_deletion(cluster):
    """Endpoints list the matching pods, for a numbered and for a named target port."""
    cluster.apply(listener("a", 3000), listener("b", 3001), pod("unrelated", app="other"))
    cluster.apply(service("numbered", ports=[{"port": 80, "targetPort": 3000}]))
    cluster.apply(service("named", ports=[{"port": 80, "targetPort": "http"}]))
    assert_targets(cluster, "numbered", a=3000, b=3000)
    assert_targets(cluster, "named", a=3000, b=3001)


@cannot_be_expressed
def test_220_service_endpoint_latency_thresholds():
    """New Services get their endpoints soon, also under load.

    It measures real latency, and the model's controllers take no time.
    """


def test_235_service_endpoints(cluster):
    """A Service's endpoints follow its pods as they come and go."""
    cluster.apply(service())
    assert_targets(cluster, "web")
    cluster.apply(pod("a"))
    assert_targets(cluster, "web", a=80)
    cluster.apply(pod("b"))
    assert_targets(cluster, "web", a=80, b=80)
    assert not cluster.state.failing_requests("web")
    cluster.delete("Pod/a")
    assert_targets(cluster, "web", b=80)
    cluster.delete("Pod/b")
    assert_targets(cluster, "web")


def test_237_service_endpoints_with_multiple_ports(cluster):
    """A pod is an endpoint only of the named ports that it has."""
    cluster.apply(
        service(
            ports=[
                {"name": "http", "port": 80, "targetPort": "http"},
                {"name": "admin", "port": 81, "targetPort": "admin"},
            ]
        )
    )
    cluster.apply(listener("a", 100))
    assert_targets(cluster, "web", a=100)
    cluster.apply(listener("b", 101, "admin"))
    assert_targets(cluster, "web", a=100, b=101)
    assert not cluster.state.failing_requests("web")
    cluster.delete("Pod/a")
    assert_targets(cluster, "web", b=101)
    cluster.delete("Pod/b")
    assert_targets(cluster, "web")


def test_209_endpoints_of_a_service_without_pods(cluster):
    """A Service that selects no pod has empty Endpoints, which are deleted with it."""
    cluster.apply(service())
    cluster.wait(lambda: cluster.get("Endpoints/web"))
    assert not cluster.get("Endpoints/web")["subsets"]
    cluster.delete("Service/web")
    cluster.wait(lambda: not cluster.get("Endpoints/web"))
