"""A pass warns of a difference from Kubernetes in the runs that meet it, and in no others."""

# ruff: noqa: F811

import pytest
from attrs import evolve

from tests.checks import small_inputs as small
from tests.stateful.test_node_rules import app, start  # noqa: F401
from wavetank import Behaviour, FrozenMap, KubeConfig
from wavetank.cli import main
from wavetank.model.api.object_codec import decode_object
from wavetank.stateful import KubeMachine, size_differences
from wavetank.stateful.model_differences import differences_met
from wavetank.stateful.weak_passes import note_gaps

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
]


@pytest.fixture(params=[True, False], ids=["met", "not met"])
def is_met(request):
    return request.param


def warnings_after(cluster, name, patch, **options):
    before = cluster.state
    assert cluster.kubectl.patch(name, patch, **options)
    cluster.run_for(10)
    return " ".join(differences_met(before, cluster.state))


def workload(kind="Deployment", **spec):
    obj = app("db")[0]
    return obj | {"kind": kind, "spec": obj["spec"] | spec}


ROLL_OUT = {"spec": {"template": {"metadata": {"annotations": {"version": "2"}}}}}


def test_max_unavailable_without_a_stated_gate(start, is_met):
    gates = FrozenMap({} if is_met else {"MaxUnavailableStatefulSet": True})
    db = workload("StatefulSet", updateStrategy={"rollingUpdate": {"maxUnavailable": 2}})
    cluster = start(db, config=KubeConfig(feature_gates=gates))
    assert ("ignores by default" in warnings_after(cluster, "sts/db", ROLL_OUT)) is is_met


def test_a_relabelled_revision(start, is_met):
    cluster = start(workload("StatefulSet"))
    [revision] = cluster.state.objects("ControllerRevision")
    patch = {"metadata": {"labels" if is_met else "annotations": {"app": "other"}}}
    assert ("relabelled" in warnings_after(cluster, revision, patch)) is is_met


def test_recreate_beside_a_failed_pod(start, is_met):
    cluster = start(workload(strategy={"type": "Recreate"}))
    if is_met:
        [pod] = cluster.state.pods_of("db")
        assert not warnings_after(cluster, pod, {"spec": {"activeDeadlineSeconds": 1}})
    assert ("has ended" in warnings_after(cluster, "deploy/db", ROLL_OUT)) is is_met


def test_a_raised_allocatable(start, is_met):
    patch = {"status": {"allocatable": {"pods": "500" if is_met else "5"}}}
    found = warnings_after(start(workload()), "node/n1", patch, subresource="status")
    assert ("resets it" in found) is is_met


def test_automatic_zone_hints(start, is_met):
    service = app("db")[1]
    service["metadata"]["annotations"] = {"service.kubernetes.io/topology-mode": "Auto"}
    cluster = start(workload(replicas=3 if is_met else 1), service)
    assert ("zone hints" in warnings_after(cluster, "deploy/db", ROLL_OUT)) is is_met


def test_a_static_pod_that_ends(start, is_met):
    spec = {
        "nodeName": "n1",
        "restartPolicy": "Never",
        "containers": [{"name": "a", "image": "a:1"}],
    }
    pod = small.obj("Pod", "agent", spec=spec)
    pod["metadata"]["namespace"] = "default"
    config = KubeConfig(static_pods=(decode_object(pod),))
    behaviours = {"a:1": Behaviour(ends_after=5 if is_met else 500)}
    cluster = start(workload(), config=config, behaviours=behaviours, start_converged=False)
    assert ("static pod" in warnings_after(cluster, "deploy/db", ROLL_OUT)) is is_met


def test_a_burst_of_pods(start, is_met, monkeypatch):
    monkeypatch.setattr(size_differences, "MAX_PODS_AT_ONCE", 2)
    patch = {"spec": {"replicas": 4 if is_met else 3}}
    assert ("20 a second" in warnings_after(start(workload()), "deploy/db", patch)) is is_met


def test_a_burst_of_deletions(start, is_met, monkeypatch):
    monkeypatch.setattr(size_differences, "MAX_PODS_AT_ONCE", 1)
    patch = {"spec": {"replicas": 0 if is_met else 1}}
    found = warnings_after(start(workload(replicas=2)), "deploy/db", patch)
    assert ("20 a second" in found) is is_met


def test_a_compacted_write(start, is_met, monkeypatch):
    monkeypatch.setattr(size_differences, "MAX_PODS_AT_ONCE", 1 if is_met else 2)
    cluster = start(workload())
    before = cluster.state
    cluster.kubectl.scale("db", 3)
    cluster.run_for(10)
    store = cluster.state.store
    for revision in (before.store.revision + 1, store.revision):
        compacted = evolve(cluster.state, store=store.compact(revision))
        assert any(differences_met(before, compacted)) is is_met


def test_a_new_service_beyond_a_small_range(start, is_met, monkeypatch):
    monkeypatch.setattr(size_differences, "MAX_CLUSTER_IPS", 1)
    cluster = start(*app("db"))
    before = cluster.state
    cluster.kubectl.apply(app("web" if is_met else "db")[1])
    assert ("Service CIDR" in " ".join(differences_met(before, cluster.state))) is is_met


def test_replica_sets_that_compete_for_a_quota(start, is_met):
    quota = small.obj("ResourceQuota", "pods", spec={"hard": {"pods": "4"}}) | {"apiVersion": "v1"}
    cluster = start(app("db")[0], app("web")[0], quota)
    before = cluster.state
    cluster.kubectl.scale("deploy/db", 3)
    if not is_met:
        cluster.run_for(5)
    cluster.kubectl.scale("deploy/web", 3)
    cluster.run_for(5)
    assert len(cluster.state.objects("Pod")) == 4
    assert ("competed" in " ".join(differences_met(before, cluster.state))) is is_met


def test_a_size_above_a_real_limit(start, is_met, monkeypatch):
    monkeypatch.setattr(size_differences, "MAX_ADDRESSES", 0 if is_met else 2)
    cluster = start(*app("db"))
    subsets = [{"addresses": [{"ip": "10.1.0.1"}]}]
    metadata = {"name": "outside"}
    assert cluster.kubectl.apply(
        {"apiVersion": "v1", "kind": "Endpoints", "metadata": metadata, "subsets": subsets}
    )
    assert any(differences_met(cluster.state, cluster.state)) is is_met


def test_a_daemon_set_that_rolls_out_after_it_adopted_a_pod(start, is_met):
    daemons = workload("DaemonSet")
    cluster = start(daemons)
    before = cluster.state
    stray = small.obj("Pod", "stray", spec=daemons["spec"]["template"]["spec"] | {"nodeName": "n1"})
    stray["metadata"]["labels"] = {"app": "db" if is_met else "other"}
    assert cluster.kubectl.apply(stray)
    warnings_after(cluster, "ds/db", ROLL_OUT)
    assert ("adopted a pod" in " ".join(differences_met(before, cluster.state))) is is_met


def test_a_claim_without_its_volume(start, is_met):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    cluster = start(workload(), small.obj("PersistentVolumeClaim", "data", spec=spec))
    [volume] = cluster.state.objects("PersistentVolume")
    assert cluster.kubectl.delete(volume)
    patch = {"metadata": {"finalizers": None} if is_met else {"labels": {"a": "b"}}}
    assert ("claim Lost" in warnings_after(cluster, volume, patch)) is is_met


@pytest.mark.parametrize("command", ["check --quick", "hunt --steps 1 --jobs 1"])
def test_commands_name_the_differences_of_their_input(tmp_path, monkeypatch, capsys, command):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "db.yaml").write_text(small.as_text([workload("StatefulSet", minReadySeconds=8)]))
    main([*command.split(), "db.yaml"])
    assert "twice its minReadySeconds" in " ".join(" ".join(capsys.readouterr()).split())


def test_a_burst_of_retries(start, is_met, monkeypatch):
    monkeypatch.setattr(size_differences, "MAX_REJECTED_AT_ONCE", 0 if is_met else 1)
    cluster = start(workload(), small.obj("ResourceQuota", "pods", spec={"hard": {"pods": "1"}}))
    assert ("ten a second" in warnings_after(cluster, "deploy/db", ROLL_OUT)) is is_met


def test_a_machine_that_changes_a_schedule_warns(tmp_path):
    template = app("db", restartPolicy="Never")[0]["spec"]["template"]
    spec = {"schedule": "0 3 1 6 *", "jobTemplate": {"spec": {"template": template}}}
    path = tmp_path / "app.yaml"
    path.write_text(small.as_text([small.obj("CronJob", "db", spec=spec)]))

    class Backups(KubeMachine):
        manifests = path

    machine = Backups()
    assert machine.kubectl.patch("cronjob/db", {"spec": {"schedule": "0 4 1 6 *"}})
    gaps = {}
    note_gaps(machine._wavetank, gaps)
    assert any("the new schedule of CronJob default/db" in each for each in gaps.values())
