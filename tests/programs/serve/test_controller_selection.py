"""Clusters with components switched off, and the kinds that real components wait for."""

import json
import subprocess
import time
from urllib.request import Request, urlopen

import pytest

from tests.programs.serve.test_access import POD, PODS, send
from tests.support.clock import HANG_SECONDS
from tests.support.real_programs import require_program
from wavetank.core.errors import BadInput
from wavetank.core.traces.replay import replay
from wavetank.invariants import applicability
from wavetank.programs.serve.cluster import empty_cluster_config, serving
from wavetank.programs.serve.controller_selection import (
    component_names,
    disabled_components,
    with_controllers,
)
from wavetank.programs.serve.session import Session

DEPLOYMENT = {
    "metadata": {"name": "web"},
    "spec": {
        "selector": {"matchLabels": {"app": "web"}},
        "template": {"metadata": {"labels": {"app": "web"}}, "spec": POD["spec"]},
    },
}


def get_json(session, path):
    return json.loads(send(session, "GET", path).content)


@pytest.mark.parametrize(
    ("selection", "disabled"),
    [
        ("*", []),
        ("*,-deployment", ["deployment-controller"]),
        ("-garbagecollector,*,-podgc,-ttl", ["garbage-collector", "pod-garbage-collector"]),
        ("*,-replicationcontroller-controller", ["replication-controller"]),
        ("*,-endpoints-controller,job,-job", ["endpoint-controller"]),
    ],
)
def test_controller_names_match_kube_controller_manager(selection, disabled):
    assert sorted(disabled_components(selection)) == disabled


def test_without_a_star_only_the_named_components_run():
    assert {*component_names()} - {*disabled_components("job,scheduler")} == {
        "job-controller",
        "scheduler",
    }
    assert disabled_components("none") == component_names()
    with pytest.raises(BadInput, match="did you mean 'deployment-controller'"):
        disabled_components("*,-deploymnt")


def test_invariants_depend_on_components_that_exist():
    named = {name for names in applicability._COMPONENTS_BY_MODULE.values() for name in names}
    assert named | applicability._LEAF_CONTROLLERS <= set(component_names())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("selection", "pods", "unchecked"),
    [
        ("*,-deployment", 0, "deployment_rollout_completes"),
        ("*,-scheduler", 1, "replicaset_converges_to_desired_replicas"),
        ("none", 0, "namespace_deletion_completes"),
    ],
)
def test_absent_components_do_nothing_and_are_not_blamed(selection, pods, unchecked):
    session = Session(with_controllers(empty_cluster_config(), selection))
    session.settle()
    send(session, "POST", "/apis/apps/v1/namespaces/default/deployments", DEPLOYMENT)
    send(session, "POST", "/api/v1/namespaces", {"metadata": {"name": "old"}})
    send(session, "DELETE", "/api/v1/namespaces/old")
    session.settle()
    session.rest()
    assert [each["spec"].get("nodeName") for each in get_json(session, PODS)["items"]] == [
        None
    ] * pods
    assert bool(get_json(session, "/api/v1/nodes")["items"]) == (selection != "none")
    assert not session.broken
    assert (
        unchecked in session.unchecked
        and "update_with_stale_resource_version_fails" not in session.unchecked
    )
    assert not replay(session.trace()).findings


def test_a_binding_from_a_client_keeps_the_generation():
    session = Session(with_controllers(empty_cluster_config(), "*,-scheduler"))
    session.settle()
    send(session, "POST", PODS, POD)
    binding = {"metadata": {"name": "p"}, "target": {"name": "n1"}}
    assert send(session, "POST", f"{PODS}/p/binding", binding).code == 201
    assert get_json(session, f"{PODS}/p")["metadata"]["generation"] == 1 and not session.broken


def test_stored_kinds_have_defaults_validation_and_status():
    session, storage = Session(empty_cluster_config()), "/apis/storage.k8s.io/v1"
    send(session, "POST", f"{storage}/csidrivers", {"metadata": {"name": "d"}, "spec": {}})
    assert get_json(session, f"{storage}/csidrivers/d")["spec"]["attachRequired"] is True
    path, merge = f"{storage}/volumeattachments", "application/merge-patch+json"
    assert send(session, "POST", path, {"metadata": {"name": "a"}, "spec": {}}).code == 422
    spec = {"attacher": "d", "nodeName": "n1", "source": {"persistentVolumeName": "v"}}
    sent = {"metadata": {"name": "a"}, "spec": spec, "status": {"attached": True}}
    assert json.loads(send(session, "POST", path, sent).content)["status"] == {"attached": False}
    send(session, "PATCH", f"{path}/a/status", sent, content_type=merge)
    assert get_json(session, f"{path}/a")["status"] == {"attached": True}
    moved = {"spec": {"nodeName": "n2"}}
    assert send(session, "PATCH", f"{path}/a", moved, content_type=merge).code == 422
    assert not session.broken


def test_namespace_deletion_removes_its_pod_templates():
    session, path = Session(empty_cluster_config()), "/api/v1/namespaces/old"
    send(session, "POST", "/api/v1/namespaces", {"metadata": {"name": "old"}})
    template = {"metadata": {"name": "t"}, "template": {"spec": POD["spec"]}}
    assert send(session, "POST", f"{path}/podtemplates", template).code == 201
    send(session, "DELETE", path)
    session.settle()
    assert not get_json(session, "/api/v1/podtemplates")["items"] and not session.broken


@pytest.mark.costly
def test_the_real_scheduler_binds_a_pod():
    command = [
        require_program("kube-scheduler"),
        "--secure-port=0",
        "--leader-elect=false",
        "--kubeconfig",
    ]
    with (
        serving(controllers="*,-scheduler", time="1") as cluster,
        subprocess.Popen([*command, cluster.kubeconfig], stderr=subprocess.DEVNULL) as scheduler,
    ):
        try:
            headers = {"Content-Type": "application/json"}
            urlopen(Request(cluster.url + PODS, json.dumps(POD).encode(), headers)).close()
            for _ in range(10 * HANG_SECONDS):
                with urlopen(f"{cluster.url}{PODS}/p") as response:
                    pod = json.load(response)
                if pod["status"]["phase"] == "Running" or scheduler.poll() is not None:
                    break
                time.sleep(0.1)
        finally:
            scheduler.kill()
        assert pod["spec"]["nodeName"] in ("n1", "n2", "n3") and not cluster.broken


def test_bare_server_has_no_controller_created_objects():
    session = Session(with_controllers(empty_cluster_config(), "none"))
    for plural in ("serviceaccounts", "configmaps", "nodes"):
        assert get_json(session, f"/api/v1/{plural}")["items"] == []
    assert send(session, "POST", PODS, POD).code == 201


def test_a_real_scheduler_may_release_its_lease():
    session = Session(with_controllers(empty_cluster_config(), "*,-scheduler"))
    path = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
    lease = {"metadata": {"name": "kube-scheduler"}, "spec": {"holderIdentity": "host_1"}}
    send(session, "POST", path, lease, user_agent="kube-scheduler/v1.34.3")
    headers = {"user_agent": "kube-scheduler", "content_type": "application/merge-patch+json"}
    release = {"spec": {"holderIdentity": ""}}
    assert send(session, "PATCH", f"{path}/kube-scheduler", release, **headers).code == 200
    assert not session.broken


def test_an_empty_status_is_no_change_of_the_spec():
    session, names = Session(empty_cluster_config()), {"kind": "Site", "plural": "sites"}
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    version = {"name": "v1", "served": True, "storage": True, "schema": schema}
    spec = {"group": "a.io", "scope": "Cluster", "names": names}
    spec["versions"] = [{**version, "subresources": {"status": {}}}]
    definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    send(session, "POST", definitions, {"metadata": {"name": "sites.a.io"}, "spec": spec})
    site = json.loads(send(session, "POST", "/apis/a.io/v1/sites", POD).content)
    assert send(session, "PUT", "/apis/a.io/v1/sites/p/status", site | {"status": {}}).code == 200
    assert not session.broken
