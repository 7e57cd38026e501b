"""What the real autoscaler, and the real namespace, quota and node controllers, are given."""

import json

import pytest

from wavetank.core.models import model_named
from wavetank.invariants.kube.policy.resource_quotas import find_status_errors
from wavetank.model.api.object_codec import decode_object
from wavetank.model.assembled.fair_round import fair_round
from wavetank.search.generation.clusters import build_cluster

pytest.importorskip("h11", reason="pip install h11")

from wavetank.programs.kubernetes.cluster import completed_config
from wavetank.programs.kubernetes.discovery import NAMESPACE_CONTROLLER, kinds_of_process
from wavetank.programs.kubernetes.metrics import serve_metrics
from wavetank.programs.kubernetes.programs import NODE_LIFECYCLE

KUBE = model_named("kube")


def started(*real, **recipe):
    return KUBE.start(completed_config(build_cluster(recipe).config, real))


def metrics(type, api, path):
    plane = started(subject="autoscaler", **{"hpa.metric": type})
    for _ in range(2):
        plane = fair_round(KUBE, plane)
    answer = serve_metrics(plane, f"/apis/{api}metrics.k8s.io/v1beta1/namespaces/default/{path}")
    return json.loads(answer.content).get("items") if answer.code == 200 else answer.code


def test_selected_pods_report_their_share_of_the_load():
    (pod,) = metrics("cpu", "", "pods?labelSelector=app%3Dweb")
    assert pod["containers"] == [{"name": "web", "usage": {"cpu": "50m"}}]
    assert metrics("cpu", "", "pods?labelSelector=app%3Ddb") == []


@pytest.mark.parametrize(
    ("type", "api", "path"),
    [
        ("pods", "custom.", "pods/%2A/rps"),
        ("object", "custom.", "replicasets.apps/web/hits"),
        ("external", "external.", "queue"),
    ],
)
def test_only_declared_custom_and_external_metrics_are_served(type, api, path):
    assert [each["value"] for each in metrics(type, api, path)] == ["50m"]
    assert metrics("cpu", api, path) == 404


def test_the_namespace_controller_is_shown_leases_only_if_users_have_some():
    for contents in ("Lease", "Secret"):
        plane = started(subject="namespace_deletion", contents=contents, **{"nodes.present": True})
        assert ("Lease" in kinds_of_process(plane, NAMESPACE_CONTROLLER)) == (contents == "Lease")


def test_the_real_node_lifecycle_controller_replaces_the_cordon_taint_controller():
    assert "cordon-taint-controller" in started(subject="taint_eviction").names
    assert "cordon-taint-controller" not in started(NODE_LIFECYCLE, subject="taint_eviction").names


def test_the_real_endpointslice_controller_runs_with_a_garbage_collector():
    assert "garbage-collector" not in started(subject="service_endpoints").names
    real = started("endpointslice-controller", subject="service_endpoints")
    assert "garbage-collector" in real.names


@pytest.mark.parametrize(("written", "errors"), [("2", 0), ("1", 1)])
def test_a_quota_status_may_spell_a_limit_differently(written, errors):
    head = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "quota"}}
    status = {"hard": {"requests.cpu": written}, "used": {"requests.cpu": "0"}}
    quota = decode_object(head | {"spec": {"hard": {"requests.cpu": "2000m"}}, "status": status})
    assert len(list(find_status_errors(quota, lambda kind: ()))) == errors
