"""Services."""

from tests.conformance_list.objects import pod, service
from tests.conformance_list.traffic import node_port_responders, resolve, responders, start_network

WEB = "Service/web"
TARGET = "web.default:80"
PODS = {"a", "b", "c"}
NODE_PORTS = range(30000, 32768)
EXTERNAL_NAME = {"type": "ExternalName", "externalName": "client.default.svc.cluster.local"}


def start_service(start, **spec):
    cluster = start_network(start, *map(pod, sorted(PODS)))
    cluster.apply(service(**spec))
    return cluster


def assert_is_one_pod(names):
    assert len(names) == 1
    assert names < PODS


def test_192_kubernetes_service(cluster):
    """The Service `kubernetes` exists, with the port `https`."""
    found = cluster.get("Service/default/kubernetes")
    assert found["spec.ports.0.name"] == "https"
    assert found["spec.ports.0.port"] == 443


def test_223_service_change_type_clusterip_to_externalname(start):
    """A Service that becomes an ExternalName loses its cluster IP, and still resolves.

    A test cannot follow the CNAME record.
    """
    cluster = start_service(start)
    assert cluster.get(WEB)["spec.clusterIP"]
    cluster.patch(WEB, {"spec": EXTERNAL_NAME})
    assert not cluster.get(WEB)["spec.clusterIP"]
    assert resolve(cluster, "web")


def test_224_service_change_type_externalname_to_clusterip(start):
    """An ExternalName that becomes a ClusterIP Service gets an address, and reaches its pods."""
    cluster = start_service(start, ports=None, **EXTERNAL_NAME)
    assert not cluster.get(WEB)["spec.clusterIP"]
    cluster.apply(service(type="ClusterIP"))
    assert cluster.get(WEB)["spec.clusterIP"]
    assert responders(cluster, TARGET) == PODS


def test_225_service_change_type_externalname_to_nodeport(start):
    """An ExternalName that becomes a NodePort Service is reachable on each node."""
    cluster = start_service(start, ports=None, **EXTERNAL_NAME)
    cluster.apply(service(type="NodePort"))
    assert cluster.get(WEB)["spec.clusterIP"]
    assert cluster.get(WEB)["spec.ports.0.nodePort"] in NODE_PORTS
    assert responders(cluster, TARGET) == PODS
    assert node_port_responders(cluster, TARGET) == PODS


def test_226_service_change_type_nodeport_to_externalname(start):
    """A Service that becomes an ExternalName frees its node port.

    A test cannot follow the CNAME record.
    """
    cluster = start_service(start, type="NodePort")
    second = service("second", type="NodePort", ports=cluster.get(WEB)["spec.ports"])
    cluster.assert_rejected(second, "already allocated")
    cluster.patch(WEB, {"spec": EXTERNAL_NAME})
    assert not cluster.get(WEB)["spec.clusterIP"]
    cluster.apply(second)
    assert resolve(cluster, "web")


def test_227_service_nodeport_service(start):
    """A NodePort Service is reachable by its name and on each node."""
    cluster = start_service(start, type="NodePort")
    assert cluster.get(WEB)["spec.ports.0.nodePort"] in NODE_PORTS
    assert responders(cluster, TARGET) == PODS
    assert node_port_responders(cluster, TARGET) == PODS


def test_228_service_nodeport_type_session_affinity_to_none(start):
    """Session affinity at a node port can be turned off and on."""
    cluster = start_service(start, type="NodePort", sessionAffinity="ClientIP")
    cluster.patch(WEB, {"spec": {"sessionAffinity": "None"}})
    assert node_port_responders(cluster, TARGET, ["n1"]) == PODS
    cluster.patch(WEB, {"spec": {"sessionAffinity": "ClientIP"}})
    assert_is_one_pod(node_port_responders(cluster, TARGET, ["n1"]))


def test_229_service_clusterip_type_session_affinity_to_none(start):
    """Session affinity at a cluster IP can be turned off and on."""
    cluster = start_service(start, sessionAffinity="ClientIP")
    cluster.patch(WEB, {"spec": {"sessionAffinity": "None"}})
    assert responders(cluster, TARGET) == PODS
    cluster.patch(WEB, {"spec": {"sessionAffinity": "ClientIP"}})
    assert_is_one_pod(responders(cluster, TARGET))


def test_233_service_nodeport_type_session_affinity_to_clientip(start):
    """With session affinity, one pod answers a client at a node port."""
    cluster = start_service(start, type="NodePort", sessionAffinity="ClientIP")
    assert_is_one_pod(node_port_responders(cluster, TARGET, ["n1"]))


def test_234_service_clusterip_type_session_affinity_to_clientip(start):
    """With session affinity, one pod answers a client at a cluster IP."""
    cluster = start_service(start, sessionAffinity="ClientIP")
    assert_is_one_pod(responders(cluster, TARGET))


def test_236_service_should_serve_endpoints_on_same_port_and_different_protocols(start):
    """TCP and UDP share a port number, and each can be removed alone."""
    tcp = {"name": "tcp", "port": 80, "protocol": "TCP"}
    udp = {"name": "udp", "port": 80, "protocol": "UDP"}
    cluster = start_service(start, ports=[tcp, udp])
    assert responders(cluster, "web:80") == PODS
    assert responders(cluster, "web:80/UDP") == PODS
    cluster.patch(WEB, {"spec": {"ports": [tcp]}}, type="merge")
    assert responders(cluster, "web:80") == PODS
    assert responders(cluster, "web:80/UDP") == {None}
    cluster.patch(WEB, {"spec": {"ports": [udp]}}, type="merge")
    assert responders(cluster, "web:80") == {None}
    assert responders(cluster, "web:80/UDP") == PODS
