"""Services and what they are given: addresses of one family or of both, ports of the nodes."""

from __future__ import annotations

from typing import Any

from tests.model.apiserver.conftest import Client

SERVICES = "/api/v1/namespaces/default/services"
ADDRESSES = "/apis/networking.k8s.io/v1/ipaddresses"


def service(name: str = "web", **spec: Any) -> dict[str, Any]:
    return {"metadata": {"name": name}, "spec": {"ports": [{"port": 80}]} | spec}


def families(made: dict[str, Any]) -> tuple[str, list[str], int]:
    spec = made["spec"]
    return spec["ipFamilyPolicy"], spec["ipFamilies"], len(spec["clusterIPs"])


def test_service_is_single_stack_unless_dual_stack_is_requested(client: Client) -> None:
    _, one = client.ask("POST", SERVICES, service("one"))
    assert families(one) == ("SingleStack", ["IPv4"], 1)
    _, both = client.ask("POST", SERVICES, service("both", ipFamilyPolicy="PreferDualStack"))
    assert families(both) == ("PreferDualStack", ["IPv4", "IPv6"], 2)
    assert both["spec"]["clusterIPs"] == [both["spec"]["clusterIP"], "fd00:10:96::101"]
    _, six = client.ask("POST", SERVICES, service("six", ipFamilies=["IPv6"]))
    assert families(six) == ("SingleStack", ["IPv6"], 1)
    _, alone = client.ask("POST", SERVICES, service("alone", clusterIP="None"))
    assert families(alone) == ("RequireDualStack", ["IPv4", "IPv6"], 1)


def test_secondary_cluster_ip_can_change_but_primary_stays(client: Client) -> None:
    _, made = client.ask("POST", SERVICES, service())
    made["spec"]["ipFamilyPolicy"] = "RequireDualStack"
    code, both = client.ask("PUT", f"{SERVICES}/web", made)
    assert (code, both["spec"]["clusterIPs"][0]) == (200, made["spec"]["clusterIP"])
    assert len(client.ask("GET", ADDRESSES)[1]["items"]) == 2
    both["spec"]["ipFamilyPolicy"] = "SingleStack"
    _, one = client.ask("PUT", f"{SERVICES}/web", both)
    assert one["spec"]["clusterIPs"] == [made["spec"]["clusterIP"]]
    assert len(client.ask("GET", ADDRESSES)[1]["items"]) == 1


def test_each_allocated_cluster_ip_has_an_ip_address_object(client: Client) -> None:
    _, made = client.ask("POST", SERVICES, service())
    _, held = client.ask("GET", f"{ADDRESSES}/{made['spec']['clusterIP']}")
    parent = {"resource": "services", "namespace": "default", "name": "web"}
    assert held["spec"]["parentRef"] == parent
    client.ask("DELETE", f"{SERVICES}/web")
    assert client.ask("GET", ADDRESSES)[1]["items"] == []


def test_cluster_ip_in_use_is_not_allocated(client: Client) -> None:
    held = {
        "metadata": {"name": "10.0.0.17"},
        "spec": {"parentRef": {"resource": "x", "name": "y"}},
    }
    assert client.ask("POST", ADDRESSES, held)[0] == 201
    assert client.ask("POST", SERVICES, service(clusterIP="10.0.0.17"))[0] == 422
    assert client.ask("POST", SERVICES, service())[1]["spec"]["clusterIP"] == "10.0.0.18"


def test_cluster_ips_match_the_requested_ip_families(client: Client) -> None:
    code, refused = client.ask("POST", SERVICES, service(clusterIP="10.0.0.9", ipFamilies=["IPv6"]))
    (cause,) = refused["details"]["causes"]
    assert (code, cause["field"]) == (422, "spec.clusterIPs[0]")
    wanted = service(clusterIP="fd00:10:96::9", clusterIPs=["fd00:10:96::9"])
    assert families(client.ask("POST", SERVICES, wanted)[1]) == ("SingleStack", ["IPv6"], 1)
