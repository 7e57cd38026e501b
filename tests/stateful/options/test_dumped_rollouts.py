"""Dumps that were taken in the middle of a StatefulSet's or DaemonSet's rollout."""

import copy

import pytest
import yaml

from tests.stateful.options.test_running_start import (
    node,
    obj,
    owned_by,
    pod,
    run_machine,
    workload,
)
from wavetank.core.traces.codec import from_json_data, to_json_data
from wavetank.manifests.inventory.machine_cluster import load_machine_cluster
from wavetank.model.cluster.config import KubeConfig

KINDS = ["StatefulSet", "DaemonSet"]


def dump(kind, versions, *, has_revisions=False, **spec):
    """Return a workload at version 2, with one pod of each of these versions."""
    is_set = kind == "StatefulSet"
    owner = workload("db", len(versions) if is_set else None, kind, **spec)
    old = copy.deepcopy(owner["spec"]["template"])
    owner["spec"]["template"]["spec"]["containers"][0]["image"] = "db:2"
    owner["metadata"] |= {"uid": "db", "generation": 2}
    if is_set:
        owner["status"] = {"replicas": 3, "currentRevision": "db-v1", "updateRevision": "db-v2"}
    else:
        owner["metadata"]["annotations"] = {"deprecated.daemonset.template.generation": "2"}
        owner["status"] = {"observedGeneration": 2, "updatedNumberScheduled": versions.count(2)}
        owner["status"] |= dict.fromkeys(("currentNumberScheduled", "desiredNumberScheduled"), 3)
        owner["status"] |= {"numberMisscheduled": 0, "numberReady": 3}
    objects = [owner]
    for number, version in enumerate(versions):
        member = pod(f"db-{number}", f"n{number}", kind)
        member["spec"]["containers"][0]["image"] = f"db:{version}"
        label = f"db-v{version}" if is_set else f"v{version}"
        member["metadata"]["labels"]["controller-revision-hash"] = label
        objects += [node(f"n{number}"), member]
    for version, template in enumerate((old, owner["spec"]["template"]) * has_revisions, 1):
        template = copy.deepcopy(template) | {"$patch": "replace"}
        template["metadata"] |= {"creationTimestamp": None, "annotations": {"from": "revision"}}
        meta = {"uid": f"v{version}", **owned_by(kind, "db")}
        fields = {"data": {"spec": {"template": template}}, "revision": version}
        objects.append(obj("ControllerRevision", f"db-v{version}", "apps/v1", meta, **fields))
    return objects


@pytest.fixture
def save(tmp_path):
    def write(objects):
        (path := tmp_path / "cluster.yaml").write_text(yaml.safe_dump_all(objects))
        return path

    return write


def images(cluster):
    cluster.run_for(120)
    pods = sorted(cluster.state.pods_of("db"), key=lambda each: each.spec.node_name)
    return [each.spec.containers[0].image for each in pods]


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("has_revisions", [False, True])
@pytest.mark.parametrize("versions", [(1, 1, 2), (1, 1, 1)])
def test_the_rollout_finishes(tank_simulation, save, kind, has_revisions, versions):
    cluster = tank_simulation(save(dump(kind, versions, has_revisions=has_revisions)))
    assert images(cluster) == ["db:2"] * 3


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("has_revisions", [False, True])
def test_a_dump_at_rest_restarts_no_pod_that_a_webhook_changed(
    tank_simulation, save, kind, has_revisions
):
    objects = dump(kind, (2, 2, 2), has_revisions=has_revisions)
    for each in objects:
        if each["kind"] == "Pod":
            each["spec"]["containers"][0]["image"] = "mirror/db:2"
    assert images(tank_simulation(save(objects))) == ["mirror/db:2"] * 3


@pytest.mark.parametrize("has_revisions", [False, True])
def test_a_pod_below_the_partition_returns_in_the_old_version(tank_simulation, save, has_revisions):
    strategy = {"rollingUpdate": {"partition": 1}}
    objects = dump("StatefulSet", (1, 1, 2), has_revisions=has_revisions, updateStrategy=strategy)
    cluster = tank_simulation(save(objects))
    cluster.kubectl.delete("pod/db-0")
    assert sorted(images(cluster)) == ["db:1", "db:2", "db:2"]
    assert ("from" in cluster.state.get("Pod", "db-0").metadata.annotations) == has_revisions
    assert cluster.state.get("StatefulSet", "db").status.updated_replicas == 2


@pytest.mark.parametrize("kind", KINDS)
def test_on_delete_updates_only_a_deleted_pod(tank_simulation, save, kind):
    cluster = tank_simulation(save(dump(kind, (1, 1, 2), updateStrategy={"type": "OnDelete"})))
    assert images(cluster) == ["db:1", "db:1", "db:2"]
    cluster.kubectl.delete("pod/db-0")
    assert sorted(images(cluster)) == ["db:1", "db:2", "db:2"]


@pytest.mark.parametrize("kind", KINDS)
def test_a_rollout_of_a_crashing_image_keeps_the_old_pods(tank_simulation, save, kind):
    objects = dump(kind, (1, 1, 2))
    objects[-1]["status"]["conditions"][0]["status"] = "False"
    waiting = {"waiting": {"reason": "CrashLoopBackOff"}}
    status = {"name": "db", "image": "db:2", "imageID": "", "ready": False, "restartCount": 5}
    objects[-1]["status"]["containerStatuses"] = [status | {"state": waiting}]
    cluster = tank_simulation(save(objects), durations={"startup": 20})
    assert images(cluster) == ["db:1", "db:1", "db:2"]


def test_a_trace_can_store_the_old_revisions(save):
    config = load_machine_cluster([str(save(dump("StatefulSet", (1, 1, 2))))]).config
    assert "ControllerRevision" in {each.kind for each in config.running}
    assert from_json_data(KubeConfig, to_json_data(config, terse=True), "a trace", "$") == config


@pytest.mark.costly
@pytest.mark.parametrize(
    ("kind", "strategy"),
    [
        ("StatefulSet", {"rollingUpdate": {"partition": 1}}),
        ("DaemonSet", {"type": "OnDelete"}),
        ("DaemonSet", {}),
    ],
)
def test_the_built_in_invariants_accept_old_pods(save, kind, strategy):
    def has_pods(self):
        assert self.state.pods_of("db")

    run_machine(
        save(dump(kind, (1, 1, 2), updateStrategy=strategy)), has_pods, faults={"crash_node": 1}
    )
