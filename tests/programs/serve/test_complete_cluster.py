"""A served cluster behaves like a real one, whatever it starts with."""

import json
import os
import subprocess
from pathlib import Path

import pytest
from attrs import evolve

from tests.programs.serve.api_client import Client, path_of, pod_spec, workload_spec
from tests.support.clock import HANG_SECONDS
from tests.support.real_programs import require_program
from wavetank.core.errors import BadInput
from wavetank.core.runs.run import state_digests
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.model.cluster.clients import Call
from wavetank.model.digest import digest
from wavetank.programs.serve.cluster import empty_cluster_config, load_cluster_config, serving
from wavetank.programs.serve.recorded_session import client_requests_in
from wavetank.programs.serve.replicated import ReplicatedSession

CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


@pytest.fixture
def client():
    client = Client()
    yield client
    client.assert_no_violation()


def pod_spec_with_claim(claim):
    return pod_spec(volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": claim}}])


@pytest.mark.slow
def test_a_new_cluster_has_the_objects_of_a_real_one(client):
    assert len(client.names("nodes?labelSelector=kubernetes.io/os%3Dlinux")) == 3
    assert client.get("services/kubernetes")["spec"]["clusterIP"] == "10.0.0.1"
    assert client.names("endpointslices") == ["kubernetes"]
    client.create("namespaces", "shop")
    for namespace in ("kube-system", "shop"):
        assert client.names("serviceaccounts", namespace) == ["default"]
        assert client.send("DELETE", "configmaps/kube-root-ca.crt", None, namespace).ok
        assert (
            "CERTIFICATE" in client.get("configmaps/kube-root-ca.crt", namespace)["data"]["ca.crt"]
        )
    client.send("DELETE", "namespaces/shop")
    assert "shop" not in client.names("namespaces")


@pytest.mark.slow
def test_default_roles_are_stored_when_first_requested(client):
    assert client.session.plane.objects("ClusterRole") == ()
    assert client.post("clusterroles", "cluster-admin").code == 409
    rule = {"apiGroups": ["example.com"], "resources": ["jars"], "verbs": ["get"]}
    assert any("pods" in each["resources"] for each in client.get("clusterroles/view")["rules"])
    labels = {"rbac.authorization.k8s.io/aggregate-to-view": "true"}
    client.create("clusterroles", "jars", metadata={"labels": labels}, rules=[rule])
    assert rule in client.get("clusterroles/view")["rules"]
    assert client.names("priorityclasses") == ["system-cluster-critical", "system-node-critical"]
    assert len(client.names("rolebindings", "kube-system")) > 3
    assert {each.client for each in client_requests_in(client.session.run.actions)} == {"test"}


@pytest.mark.slow
def test_a_pod_waits_for_its_claim_and_events_say_why(client):
    client.create("persistentvolumeclaims", "typo", spec=CLAIM | {"storageClassName": "typo"})
    client.create("pods", "unbound", spec=pod_spec_with_claim("typo"))
    client.create("pods", "missing", spec=pod_spec_with_claim("later"))
    assert client.phase("pods/unbound") == client.phase("pods/missing") == "Pending"
    assert "unbound immediate" in client.events("unbound")["FailedScheduling"]
    assert '"later" not found' in client.events("missing")["FailedScheduling"]
    assert '"typo" not found' in client.events("typo")["ProvisioningFailed"]
    client.create("persistentvolumeclaims", "later", spec=CLAIM)  # of the default class
    client.session.pass_time(10)
    assert client.phase("pods/missing") == "Running"


@pytest.mark.costly
def test_ephemeral_volume_claim_is_deleted_with_its_pod(client):
    for name, spec in (("good", CLAIM), ("bad", CLAIM | {"storageClassName": "typo"})):
        volume = {"name": "tmp", "ephemeral": {"volumeClaimTemplate": {"spec": spec}}}
        client.create("pods", name, spec=pod_spec(volumes=[volume]))
    client.session.pass_time(10)
    assert (client.phase("pods/good"), client.phase("pods/bad")) == ("Running", "Pending")
    client.send("DELETE", "pods/good")
    assert client.names("persistentvolumeclaims") == ["bad-tmp"]


@pytest.mark.costly
def test_pods_that_wait_for_a_volume_on_their_node_are_no_violation(client):
    client.create("persistentvolumeclaims", "data", spec=CLAIM)
    client.create("pods", "holder", spec=pod_spec_with_claim("data") | {"nodeName": "n1"})
    spec = pod_spec_with_claim("data") | {"nodeName": "n2", "restartPolicy": "Never"}
    client.create("jobs", "second", spec={"template": {"spec": spec}})
    template = {"spec": CLAIM | {"storageClassName": "typo"}}
    volume = {"name": "tmp", "ephemeral": {"volumeClaimTemplate": template}}
    client.create("pods", "unbound", spec=pod_spec(nodeName="n3", volumes=[volume]))
    client.session.pass_time(10)
    phases = [each["status"]["phase"] for each in client.get("pods")["items"]]
    assert phases == ["Running", "Pending", "Pending"]


@pytest.mark.slow
def test_a_reserved_volume_needs_the_access_modes_of_its_claim(client):
    volume = {"capacity": {"storage": "1Gi"}, "hostPath": {"path": "/d"}, "storageClassName": "s"}
    for name, mode in (("same", "ReadWriteOnce"), ("other", "ReadOnlyMany")):
        reserved = {"accessModes": [mode], "claimRef": {"namespace": "default", "name": name}}
        client.create("persistentvolumes", name, spec=volume | reserved)
        client.create("persistentvolumeclaims", name, spec=CLAIM | {"storageClassName": "s"})
    assert client.phase("persistentvolumeclaims/same") == "Bound"
    assert client.phase("persistentvolumeclaims/other") == "Pending"


@pytest.mark.costly
def test_zones_the_cordon_taint_and_the_budget_condition(client):
    client.create("deployments", "web", spec=workload_spec(nodeName="n2"))
    client.create("services", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]})
    budget = {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    client.create("poddisruptionbudgets", "web", spec=budget)
    client.send("PATCH", "nodes/n1", {"spec": {"unschedulable": True}})
    assert client.get("endpointslices")["items"][1]["endpoints"][0]["zone"] == "zone-b"
    assert client.get("nodes/n1")["spec"]["taints"][0]["key"] == "node.kubernetes.io/unschedulable"
    for replicas, reason in ((1, "InsufficientPods"), (2, "SufficientPods")):
        client.send("PATCH", "deployments/web", {"spec": {"replicas": replicas}})
        (condition,) = client.get("poddisruptionbudgets/web")["status"]["conditions"]
        assert condition["reason"] == reason


@pytest.mark.slow
def test_pdb_whose_workload_is_gone_allows_no_disruptions(client):
    client.create("statefulsets", "web", spec=workload_spec())
    budget = {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    client.create("poddisruptionbudgets", "web", spec=budget)
    client.send("PATCH", "pods/web-0", {"metadata": {"finalizers": ["example.com/hold"]}})
    client.send("DELETE", "statefulsets/web")
    (condition,) = client.get("poddisruptionbudgets/web")["status"]["conditions"]
    assert (condition["status"], condition["reason"]) == ("False", "SyncFailed")


@pytest.mark.slow
def test_a_controller_that_was_idle_sees_the_pods_that_it_missed():
    client = Client(evolve(empty_cluster_config(), watch_window=4))
    for name in "abc":
        client.create("pods", name, metadata={"labels": {"app": "web"}}, spec=pod_spec())
    budget = {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    client.create("poddisruptionbudgets", "web", spec=budget)
    assert client.get("poddisruptionbudgets/web")["status"]["currentHealthy"] == 3


@pytest.mark.slow
def test_hand_written_endpoints_are_mirrored(client):
    def mirrored():
        slices = client.get("endpointslices?labelSelector=kubernetes.io/service-name%3Ddb")["items"]
        endpoints = (each for one in slices for each in one["endpoints"])
        return {each["addresses"][0]: each["conditions"]["ready"] for each in endpoints}

    subset = {"addresses": [{"ip": "10.1.0.1"}], "ports": [{"port": 5432}]}
    client.create("endpoints", "db", subsets=[subset])
    assert mirrored() == {}
    client.create("services", "db", spec={"ports": [{"port": 5432}]})
    assert mirrored() == {"10.1.0.1": True}
    unready = {"notReadyAddresses": [{"ip": "10.1.0.2"}, {"ip": "fd00::2"}]}
    client.send("PATCH", "endpoints/db", {"subsets": [subset | unready]})
    assert mirrored() == {"10.1.0.1": True, "10.1.0.2": False, "fd00::2": False}
    client.send("DELETE", "services/db")
    assert mirrored() == {}


@pytest.mark.slow
def test_a_pod_needs_its_service_account_and_gets_its_token(client):
    assert client.post("pods", "typo", spec=pod_spec(serviceAccountName="typo")).code == 403
    job = {"template": {"spec": pod_spec(serviceAccountName="typo", restartPolicy="Never")}}
    client.create("jobs", "stuck", spec=job)
    assert 'serviceaccount "typo" not found' in client.events("stuck")["FailedCreate"]
    client.create("pods", "plain", spec=pod_spec())
    client.create("pods", "without", spec=pod_spec(automountServiceAccountToken=False))
    assert client.get("pods/plain")["spec"]["volumes"][0]["name"].startswith("kube-api-access-")
    assert "volumes" not in client.get("pods/without")["spec"]


@pytest.mark.parametrize(("gates", "kept"), [("", None), ("MaxUnavailableStatefulSet=true", 2)])
def test_feature_gates_decide_which_fields_are_stored(tmp_path, gates, kept):
    spec = workload_spec() | {"updateStrategy": {"rollingUpdate": {"maxUnavailable": 2}}}
    head = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "loaded"}}
    (tmp_path / "set.json").write_text(json.dumps(head | {"spec": spec | {"replicas": 0}}))
    client = Client(load_cluster_config([str(tmp_path / "set.json")], gates))
    client.create("statefulsets?fieldValidation=Strict", "sent", spec=spec | {"replicas": 0})
    for each in client.get("statefulsets")["items"]:
        assert each["spec"]["updateStrategy"]["rollingUpdate"].get("maxUnavailable") == kept
    assert any("MaxUnavailable" in each for each in client.session.notices) == (kept is None)


@pytest.mark.parametrize("option", ["feature_gates", "disable_admission_plugins"])
def test_an_unknown_gate_or_plugin_is_bad_input(option):
    with pytest.raises(BadInput, match="Nonsense"), serving(**{option: "Nonsense"}):
        pass


@pytest.mark.slow
def test_controllers_own_the_status_that_they_write(client):
    head = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}}
    body, apply = head | {"spec": workload_spec()}, "apply-patch+yaml"
    assert client.send("PATCH", "deployments/web?fieldManager=gitops", body, type=apply).ok
    entries = client.get("deployments/web")["metadata"]["managedFields"]
    managers = [(each["manager"], each.get("subresource")) for each in entries]
    assert managers == [("gitops", None), ("kube-controller-manager", "status")]
    body = head | {"status": {"replicas": 9}}
    response = client.send("PATCH", "deployments/web/status?fieldManager=me", body, type=apply)
    assert response.code == 409


@pytest.mark.slow
@pytest.mark.parametrize(
    ("indexes", "code"), [("0,2-4", 201), ("0,5", 422), ("2,1", 422), ("3-1", 422), ("x", 422)]
)
def test_the_indexes_of_a_success_policy_are_validated(indexes, code):
    spec = {"suspend": True, "completionMode": "Indexed", "completions": 5}
    spec["successPolicy"] = {"rules": [{"succeededIndexes": indexes}]}
    spec["template"] = {"spec": pod_spec(restartPolicy="Never")}
    client = Client()
    assert client.post("jobs", "work", spec=spec).code == code
    shrunk = client.send("PATCH", "jobs/work", {"spec": {"completions": 2, "parallelism": 2}})
    assert shrunk.code == (422 if code == 201 else 404)


def test_unenforced_feature_is_reported_once(client):
    first, second = (client.create("networkpolicies", name, spec={}) for name in "ab")
    assert "NetworkPolicy is stored but not enforced" in first.headers["Warning"]
    assert "Warning" not in second.headers and len(client.session.notices) == 1


@pytest.mark.slow
def test_events_reach_an_open_watch_and_replay(client):
    watch = client.session.call(Call("test", "GET", path_of("events?watch=true")))
    client.create("deployments", "web", spec=workload_spec())
    reasons = {each.object["reason"] for each in client.session.deliver(watch)}
    assert reasons >= {"ScalingReplicaSet", "SuccessfulCreate", "Scheduled", "Started"}
    trace = load_trace(dump_trace(client.session.trace()), "session.json")
    digests = state_digests(client.session.run.model, trace.config, trace.actions)
    assert digests[-1] == digest(client.session.plane)


@pytest.mark.slow
def test_events_and_default_roles_are_written_through_a_replicated_etcd():
    client = Client(session_class=ReplicatedSession)
    client.create("pods", "lost", spec=pod_spec_with_claim("missing"))
    assert "FailedScheduling" in client.events("lost")
    assert client.get("clusterroles/view")["rules"] and not client.session.broken


@pytest.mark.slow
@pytest.mark.parametrize(("is_allowed", "phase"), [(True, "Running"), (False, "Pending")])
def test_a_secret_that_a_job_would_create_gets_a_placeholder(client, is_allowed, phase):
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole"}
    client.create(
        "rolebindings",
        "job",
        roleRef=role | {"name": "edit" if is_allowed else "view"},
        subjects=[{"kind": "ServiceAccount", "name": "default"}],
    )
    reader, writer = pod_spec(), pod_spec(restartPolicy="Never")
    source = {"secretKeyRef": {"name": "keys", "key": "a"}}
    reader["containers"][0]["env"] = [{"name": "KEY", "valueFrom": source}]
    writer["containers"][0]["args"] = ["--secret=keys"]
    client.create("pods", "reader", spec=reader)
    client.create("jobs", "keygen", spec={"template": {"spec": writer}})
    client.session.pass_time(10)
    assert client.phase("pods/reader") == phase
    assert any("placeholder" in each for each in client.session.notices) == is_allowed


@pytest.mark.costly
def test_helm_installs_a_chart_whose_hook_expires_at_once(tmp_path, monkeypatch):
    for name in ("JOB_TTL_GRACE_S", "MAX_JOB_TTL_DELAY_S"):
        monkeypatch.setattr(f"wavetank.programs.serve.server.{name}", HANG_SECONDS)
    chart = Path(__file__).with_name("charts") / "hooked"
    command = [require_program("helm"), "install", "it", chart, "--wait", "--timeout=5m"]
    homes = {f"HELM_{each}_HOME": str(tmp_path) for each in ("CACHE", "CONFIG", "DATA")}
    with serving() as cluster:
        environment = os.environ | homes | cluster.environment
        done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        assert len(cluster.notices) == 2 and not cluster.broken


@pytest.mark.slow
def test_finished_job_is_retained_while_jobs_are_held(client):
    client.session.hold_jobs()
    template = {"spec": pod_spec(restartPolicy="Never")}
    client.create("jobs", "brief", spec={"ttlSecondsAfterFinished": 0, "template": template})
    assert client.session.has_created_expiring_job
    assert client.get("jobs/brief")["status"]["succeeded"] == 1
    client.session.release_jobs()
    client.session.settle()
    assert client.names("jobs") == []
