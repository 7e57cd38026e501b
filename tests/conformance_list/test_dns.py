"""DNS."""

from itertools import product

from tests.conformance_list.objects import (
    pod,
    service,
)
from tests.conformance_list.results import cannot_be_expressed
from tests.conformance_list.traffic import resolve, responders, start_network


@cannot_be_expressed
def test_194_dns_for_externalname_services():
    """The CNAME record of an ExternalName Service follows its spec.

    A test sees whether a name resolves, but not the target of a CNAME record.
    """


def test_196_dns_resolve_the_subdomain(start):
    """A pod with a hostname and a subdomain has its own name in a headless Service."""
    cluster = start_network(start, service(clusterIP="None"))
    cluster.apply(pod("a", hostname="first", subdomain="web"), pod("b"))
    cluster.wait_for_ready(2, app="web")
    assert responders(cluster, "first.web.default.svc.cluster.local:80") == {"a"}
    assert responders(cluster, "web.default.svc.cluster.local:80") == {"a", "b"}


def test_197_dns_services(start):
    """The full names of a headless and an ordinary Service lead to their pods.

    A test cannot query SRV and PTR records.
    """
    cluster = start_network(start, pod("a"))
    cluster.apply(service(), service("headless", clusterIP="None"))
    for name in ("web", "headless"):
        assert responders(cluster, f"{name}.default.svc.cluster.local:80") == {"a"}
    assert not resolve(cluster, "absent.default.svc.cluster.local")


def test_198_dns_cluster(start):
    """A pod resolves the name of the API server."""
    cluster = start_network(start)
    for name in ("kubernetes.default", "kubernetes.default.svc.cluster.local"):
        assert resolve(cluster, name) == "default/kubernetes"


def test_199_dns_pqdn_for_services(start):
    """A pod's search domains complete the partial names of Services.

    A test cannot query SRV records.
    """
    cluster = start_network(start, pod("a"), service(), service("headless", clusterIP="None"))
    for name, suffix in product(("web", "headless"), ("", ".default", ".default.svc")):
        assert resolve(cluster, name + suffix) == f"default/{name}"


def test_195_dns_pod_hostname(start):
    """A pod with a hostname and a headless Service as its subdomain has a name of its own.

    A test cannot read the pod's `/etc/hosts`, which resolves the bare hostname.
    """
    cluster = start_network(
        start, service(clusterIP="None"), pod("a", hostname="first", subdomain="web"), pod("b")
    )
    assert responders(cluster, "first.web.default.svc.cluster.local:80") == {"a"}
