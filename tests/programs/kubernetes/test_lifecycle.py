"""What the real autoscaler, and the real namespace, quota and node controllers, are given."""

import json

import pytest

from wavetank.core.models import model_named
from wavetank.invariants.kube.policy.resource_quotas import find_quota_status_errors
from wavetank.model.api.object_codec import decode_object
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.programs.kubernetes.cluster import config_with_real_components
from wavetank.programs.kubernetes.discovery import NAMESPACE_CONTROLLER, kinds_of_process
from wavetank.programs.kubernetes.metrics import serve_metrics
from wavetank.programs.kubernetes.programs import NODE_LIFECYCLE
from wavetank.search.generation.clusters import build_cluster

KUBE = model_named("kube")


def start_cluster(*real, **recipe):
    return KUBE.start(config_with_real_components(build_cluster(recipe).config, real))


def served_metrics(type, api, path):
    plane = start_cluster(subject="autoscaler", **{"hpa.metric": type})
    for _ in range(2):
        plane = run_fair_round(KUBE, plane)
    answer = serve_metrics(plane, f"/apis/{api}metrics.k8s.io/v1beta1/namespaces/default/{path}")
    return json.loads(answer.content).get("items") if answer.code == 200 else answer.code


def test_selected_pods_report_their_share_of_the_load():
    (pod,) = served_metrics("cpu", "", "pods?labelSelector=app%3Dweb")
    assert pod["containers"] == [{"name": "web", "usage": {"cpu": "50m"}}]
    assert served_metrics("cpu", "", "pods?labelSelector=app%3Ddb") == []


@pytest.mark.parametrize(
    ("type", "api", "path"),
    [
        ("pods", "custom.", "pods/%2A/rps"),
        ("object", "custom.", "replicasets.apps/web/hits"),
        ("external", "external.", "queue"),
    ],
)
def test_only_declared_custom_and_external_metrics_are_served(type, api, path):
    assert [each["value"] for each in served_metrics(type, api, path)] == ["50m"]
    assert served_metrics("cpu", api, path) == 404


def test_the_namespace_controller_is_shown_leases_only_if_users_have_some():
    for contents in ("Lease", "Secret"):
        plane = start_cluster(
            subject="namespace_deletion", contents=contents, **{"nodes.present": True}
        )
        assert ("Lease" in kinds_of_process(plane, NAMESPACE_CONTROLLER)) == (contents == "Lease")


def test_real_node_lifecycle_replaces_the_cordon_taint_controller():
    assert "cordon-taint-controller" in start_cluster(subject="taint_eviction").names
    assert (
        "cordon-taint-controller"
        not in start_cluster(NODE_LIFECYCLE, subject="taint_eviction").names
    )


def test_the_real_endpointslice_controller_runs_with_a_garbage_collector():
    assert "garbage-collector" not in start_cluster(subject="service_endpoints").names
    real = start_cluster("endpointslice-controller", subject="service_endpoints")
    assert "garbage-collector" in real.names


@pytest.mark.parametrize(("written", "errors"), [("2", 0), ("1", 1)])
def test_a_quota_status_may_spell_a_limit_differently(written, errors):
    head = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "quota"}}
    status = {"hard": {"requests.cpu": written}, "used": {"requests.cpu": "0"}}
    quota = decode_object(head | {"spec": {"hard": {"requests.cpu": "2000m"}}, "status": status})
    assert len(list(find_quota_status_errors(quota, lambda kind: ()))) == errors
