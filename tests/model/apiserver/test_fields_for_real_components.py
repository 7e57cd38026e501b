"""Fields that the real controller manager and scheduler rely on the API server to provide."""

import pytest

from wavetank.model.api.coordination import Lease, LeaseSpec
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.apiserver.release import CURRENT_RELEASE, V1_20
from wavetank.model.apiserver.rendering import render_object
from wavetank.model.assembled.kube import kube_model
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap

PODS = "/api/v1/namespaces/default/pods"


@pytest.mark.parametrize("begins", ["", "2026-11-28T13:00:00Z"])
def test_the_initial_lease_of_a_node_has_a_renew_time(begins):
    lease, *_ = kube_model().start(KubeConfig(begins=begins)).objects("Lease")
    spec = render_object(lease, 1, "coordination.k8s.io/v1", CURRENT_RELEASE)["spec"]
    assert spec["renewTime"] == (begins or "1970-01-01T00:00:00Z").replace("Z", ".000000Z")


def test_other_leases_get_no_renew_time():
    lease = Lease(ObjectMeta("lock"), LeaseSpec("lock"))
    assert (
        "renewTime"
        not in render_object(lease, 1, "coordination.k8s.io/v1", CURRENT_RELEASE)["spec"]
    )


@pytest.mark.parametrize(
    "address, selector, policy, families",
    [
        ("None", {"app": "db"}, "SingleStack", ["IPv4"]),
        ("None", {}, "RequireDualStack", ["IPv4", "IPv6"]),
        ("10.96.0.7", {}, "SingleStack", ["IPv4"]),
    ],
)
def test_a_service_is_read_with_its_ip_families(address, selector, policy, families):
    spec = ServiceSpec(FrozenMap(selector), (ServicePort(80),), cluster_ip=address)
    service = Service(ObjectMeta("db"), spec)
    read = render_object(service, 1, "v1", CURRENT_RELEASE)["spec"]
    assert (read["ipFamilyPolicy"], read["ipFamilies"]) == (policy, families)
    assert read["clusterIPs"] == [address]
    assert "ipFamilies" not in render_object(service, 1, "v1", V1_20)["spec"]


def test_label_keys_are_merged_into_selectors_once_at_creation(client):
    term = {"labelSelector": {"matchLabels": {"app": "web"}}, "topologyKey": "zone"}
    keyed = term | {"matchLabelKeys": ["version", "absent"], "mismatchLabelKeys": ["tenant"]}
    terms = {
        "requiredDuringSchedulingIgnoredDuringExecution": [keyed],
        "preferredDuringSchedulingIgnoredDuringExecution": [
            {"weight": 1, "podAffinityTerm": keyed}
        ],
    }
    spread = {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "matchLabelKeys": ["version"]}
    spec = {
        "containers": [{"name": "web", "image": "web:1"}],
        "affinity": {"podAffinity": terms, "podAntiAffinity": terms},
        "topologySpreadConstraints": [term | spread],
    }
    metadata = {"name": "web", "labels": {"version": "1", "tenant": "a"}}
    code, created = client.ask("POST", PODS, {"metadata": metadata, "spec": spec})
    assert code == 201
    same = {"key": "version", "operator": "In", "values": ["1"]}
    other = {"key": "tenant", "operator": "NotIn", "values": ["a"]}
    for stored in created["spec"]["affinity"].values():
        (required,) = stored["requiredDuringSchedulingIgnoredDuringExecution"]
        (preferred,) = stored["preferredDuringSchedulingIgnoredDuringExecution"]
        assert required["labelSelector"]["matchExpressions"] == [same, other]
        assert preferred["podAffinityTerm"] == required
    (constraint,) = created["spec"]["topologySpreadConstraints"]
    assert constraint["labelSelector"]["matchExpressions"] == [same]
    relabel = {"metadata": {"labels": {"version": "2"}}}
    code, patched = client.ask("PATCH", f"{PODS}/web", relabel, "application/merge-patch+json")
    assert (code, patched["spec"]) == (200, created["spec"])
