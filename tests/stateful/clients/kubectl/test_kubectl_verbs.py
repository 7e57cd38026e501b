"""Rollout status and undo, evictions, cascades, subresources, and why a call was refused."""

import pytest
import yaml

from tests.stateful.traffic_apps import app, manifest, write
from wavetank import BadInput, ControlPlaneConfig, condition, place
from wavetank.stateful import FullMachine, RejectedRequestWarning

pytestmark = pytest.mark.slow


@pytest.fixture
def start(tank_simulation, tmp_path):
    def begin(*others, kind="Deployment", **fields):
        spec = app(sleep=0)[0]["spec"] | fields
        del spec["strategy"]
        if kind == "DaemonSet":
            del spec["replicas"]
        return tank_simulation(write(tmp_path, [manifest("apps/v1", kind, "web", spec), *others]))

    return begin


def images(cluster):
    pods = cluster.state.pods_of("web")
    return {each.spec.containers[0].image for each in pods if not each.metadata.deletion_timestamp}


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet"])
def test_undo_restores_the_previous_or_a_given_revision(start, kind):
    cluster = start(kind=kind)
    kubectl = cluster.kubectl
    assert kubectl.rollout_undo("web") is False
    assert kubectl.last_error.reason == "RevisionNotFound"
    kubectl.set_image("web", "web:2")
    assert kubectl.rollout_status("web") is True
    container = {"name": "web", "image": "web:3", "env": [{"name": "NEW", "value": "1"}]}
    kubectl.patch(f"{kind}/web", {"spec": {"template": {"spec": {"containers": [container]}}}})
    kubectl.rollout_restart("web")
    for revision, image in ((0, "web:2"), (1, "web:1")):
        assert kubectl.rollout_undo("web", to_revision=revision) is True
        assert kubectl.rollout_status("web") is True
        cluster.run_for(5)
        assert images(cluster) == {image}
    assert (
        len(cluster.state.objects("ReplicaSet") or cluster.state.objects("ControllerRevision")) == 3
    )


def test_status_ends_at_its_timeout_or_at_the_progress_deadline(start):
    cluster = start(progressDeadlineSeconds=60)
    kubectl = cluster.kubectl
    began = cluster.state.clock
    kubectl.set_image("web", "web:1-bad")
    assert kubectl.rollout_status("web", timeout=10) is False
    assert (kubectl.last_error.reason, cluster.state.clock - began) == ("Timeout", 10)
    assert kubectl.rollout_status("web") is False
    assert kubectl.last_error.reason == "ProgressDeadlineExceeded"
    assert kubectl.rollout_undo("web") and kubectl.rollout_status("web")


def test_status_gives_up_on_a_stalled_stateful_set(start):
    kubectl = start(kind="StatefulSet").kubectl
    kubectl.set_image("web", "web:1-bad")
    assert kubectl.rollout_status("web") is False
    assert "1 of 2 pods of StatefulSet default/web are ready" in kubectl.last_error.message


def test_a_paused_deployment_is_not_rolled_back(start):
    kubectl = start().kubectl
    kubectl.set_image("web", "web:2")
    kubectl.rollout_status("web")
    kubectl.patch("deployment/web", {"spec": {"paused": True}})
    with kubectl.expect_rejection("is paused"):
        kubectl.rollout_undo("web")


def test_an_eviction_marks_its_pod_and_respects_the_budget(start):
    budget = {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    cluster = start(manifest("policy/v1", "PodDisruptionBudget", "web", budget))
    first, second = cluster.state.pods_of("web")
    assert cluster.kubectl.evict(first) is True
    evicted = cluster.state.get("Pod", first.metadata.name)
    assert condition(evicted.status.conditions, "DisruptionTarget").status == "True"
    assert cluster.kubectl.evict(second.metadata.name) is False
    assert cluster.kubectl.last_error.code == 429
    cluster.run_for(30)
    assert cluster.kubectl.evict(second) is True
    assert cluster.kubectl.evict(first) is False
    assert cluster.kubectl.last_error.code == 404


@pytest.mark.parametrize(
    ("cascade", "at_removal", "later"),
    [("background", 2, 0), ("foreground", 0, 0), ("orphan", 2, 2)],
)
def test_a_cascade_decides_what_happens_to_the_pods(start, cascade, at_removal, later):
    cluster = start()
    assert cluster.kubectl.delete("deployment/web", cascade=cascade) is True
    assert cluster.run_until(lambda state: not state.objects("Deployment"), within=60)
    assert len(cluster.state.objects("Pod")) == at_removal
    cluster.run_for(60)
    assert len(cluster.state.objects("Pod")) == later


def test_a_cascade_ends_for_a_kind_that_usually_owns_nothing(start):
    cluster = start({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "x"}})
    cluster.kubectl.delete("configmap/x", cascade="foreground")
    assert cluster.run_until(lambda state: state.get("ConfigMap", "x") is None, within=10)


def test_a_patch_reaches_a_subresource(start):
    cluster = start()
    pod = cluster.state.pods_of("web")[0]
    resized = {"name": "web", "resources": {"requests": {"cpu": "100m"}}}
    with cluster.kubectl.expect_rejection("QOS"):
        cluster.kubectl.patch(pod, {"spec": {"containers": [resized]}}, subresource="resize")
    status = {"conditions": [{"type": "example.com/gate", "status": "True"}]}
    assert cluster.kubectl.patch(pod, {"status": status}, subresource="status")
    assert cluster.kubectl.patch("deployment/web", {"spec": {"replicas": 3}}, subresource="scale")
    cluster.run_for(10)
    pods = cluster.state.pods_of("web")
    assert len(pods) == 3
    assert condition(pods[0].status.conditions, "example.com/gate").status == "True"


def test_the_error_of_an_apply_is_that_of_its_first_rejected_object(start):
    kubectl = start().kubectl
    other_selector = app("other")[0] | {"metadata": {"name": "web"}}
    with pytest.warns(RejectedRequestWarning) as caught:
        assert kubectl.apply(yaml.safe_dump_all([other_selector, app("api")[0]])) is False
    assert caught[0].filename == __file__
    assert [each.field for each in kubectl.last_error.causes] == ["spec.selector"]


def test_wrong_arguments_are_errors(start):
    kubectl = start().kubectl
    for message, call in {
        "orphan": lambda: kubectl.delete("deployment/web", cascade="orphans"),
        "status": lambda: kubectl.patch("deployment/web", {}, subresource="state"),
        "expected a pod": lambda: kubectl.evict("deployment/web"),
        "timeout='1m'": lambda: kubectl.rollout_status("web", timeout="1m"),
        "to_revision=-1": lambda: kubectl.rollout_undo("web", to_revision=-1),
    }.items():
        with pytest.raises(BadInput, match=message):
            call()


@pytest.mark.parametrize(
    ("kind", "name"), [("Deployment", "deploy/web"), ("StatefulSet", "statefulsets.apps/web")]
)
def test_verbs_take_the_names_of_kubectl_and_the_key_of_a_pod(start, kind, name):
    cluster = start(kind=kind)
    assert cluster.kubectl.scale(name, 1)
    assert cluster.kubectl.rollout_status(name)
    assert cluster.kubectl.evict(f"default/{cluster.state.ready_pods('web')[0].metadata.name}")


def test_queried_pods_and_nodes_can_be_passed_back(start):
    cluster = start()
    pod = cluster.state.pods_of("web")[0]
    node = cluster.state.get("Node", pod.spec.node_name)
    assert pod in cluster.state.pods_on_node(node)
    assert cluster.kubectl.apply(pod)
    assert cluster.kubectl.apply(node)
    assert cluster.kubectl.add_node(like=node)
    assert cluster.kubectl.cordon(node)
    assert cluster.kubectl.evict(pod)
    assert place(cluster.state)


@pytest.mark.costly
@pytest.mark.parametrize(
    "hosts", [["cp1", "cp2", "cp3"], ["cp2", "cp3"]], ids=["down", "no quorum"]
)
def test_every_call_needs_its_server(tank_simulation, hosts):
    cluster = tank_simulation(machine=FullMachine, control_plane=ControlPlaneConfig(hosts=3))
    kubectl = cluster.kubectl
    assert all(cluster.inject("crash_host", each) for each in hosts)
    for call in (
        lambda: kubectl.rollout_status("web"),
        lambda: kubectl.rollout_undo("web"),
        lambda: kubectl.uncordon("n1"),
        kubectl.get_pods,
    ):
        assert not call()
        assert kubectl.last_error.code >= 500
    cluster.heal()
    cluster.run_for(60)
    assert kubectl.get_pods()
    assert kubectl.last_error is None
