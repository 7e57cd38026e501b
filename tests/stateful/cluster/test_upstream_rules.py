"""Rules of Kubernetes that few tests meet. The built-in invariants accept each of these runs."""

import pytest

from tests.checks import small_inputs as small
from tests.fidelity.test_apply import manifest
from tests.stateful.differences.runs import workload
from tests.stateful.differences.test_invalid_objects import definition, device_claim
from tests.stateful.kubelet.test_node_rules import app
from tests.stateful.kubelet.test_node_rules import start as start
from wavetank import BadInput
from wavetank.cli import main

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
]


@pytest.mark.costly
@pytest.mark.filterwarnings("ignore:pod-rate-limit")  # each rejected pod is replaced at once
def test_a_raised_allocatable_makes_no_room(start):
    cluster = start(small.node("n1", cpu="1"), workload(replicas=0), check_model=True)
    patch = {"status": {"allocatable": {"pods": "500"}}}
    assert cluster.kubectl.patch("node/n1", patch, subresource="status")
    assert cluster.kubectl.scale("db", 21)
    cluster.run_for(60)
    assert len(cluster.state.ready_pods("db")) <= 20


@pytest.mark.parametrize("cpu", [1, 8])
def test_a_node_that_is_created_again_has_its_new_size(start, cpu):
    cluster = start(small.node("n1", cpu="4"), small.node("n2"), workload(replicas=0))
    assert cluster.kubectl.delete("node/n1")
    assert cluster.kubectl.apply(small.node("n1", cpu=str(cpu)))
    cluster.run_for(30)
    assert cluster.state.get("Node", "n1").status.allocatable["cpu"] == cpu * 1000


def owned_by(api_version, kind):
    owner = {"apiVersion": api_version, "kind": kind, "name": "gone", "uid": "0a1b"}
    return manifest("ConfigMap", "dependent", metadata={"ownerReferences": [owner]})


def test_an_owner_needs_an_api_version(start):
    cluster = start(small.obj("ConfigMap", "a"))
    owners = owned_by("", "Pod")["metadata"]["ownerReferences"]
    with cluster.kubectl.expect_rejection():
        cluster.kubectl.patch("configmap/a", {"metadata": {"ownerReferences": owners}})
    with pytest.raises(BadInput, match=r"ownerReferences\[0\].apiVersion"):
        start(owned_by("", "Pod"))


def test_an_orphan_is_collected_once_its_owners_kind_is_defined(start):
    cluster = start(workload(), check_model=True)
    assert cluster.kubectl.apply(owned_by("a.io/v1", "Ship"))
    cluster.run_for(20)
    assert cluster.state.get("ConfigMap", "dependent")
    assert cluster.kubectl.apply(definition())
    cluster.run_for(20)
    assert cluster.state.get("ConfigMap", "dependent") is None


def namespace(allowed):
    labels = {"resource.kubernetes.io/admin-access": allowed}
    return manifest("Namespace", "default", metadata={"labels": labels})


def test_admin_access_needs_the_label_of_its_namespace(start):
    claim = device_claim(adminAccess=True)
    assert start(namespace("true"), claim).state.get("ResourceClaim", "c")
    for objects in ([namespace("false"), claim], [claim]):
        with pytest.raises(BadInput, match=r"app.yaml.*define Namespace default with that label"):
            start(*objects)


@pytest.mark.parametrize("defined", [[], [namespace("false")]])
def test_check_rejects_admin_access_only_in_a_defined_namespace(tmp_path, capsys, defined):
    path = tmp_path / "app.yaml"
    path.write_text(small.as_text([*defined, device_claim(adminAccess=True), workload()]))
    main(["check", "--quick", str(path)])
    assert ("admin-access" in "".join(capsys.readouterr())) is bool(defined)


def test_a_new_schedule_starts_no_missed_run(start):
    template = app("db", restartPolicy="Never")[0]["spec"]["template"]
    spec = {"schedule": "0 3 1 6 *", "jobTemplate": {"spec": {"template": template}}}
    cluster = start(small.obj("CronJob", "db", spec=spec), check_model=True)
    cluster.run_for(330 - cluster.state.clock % 300)
    assert cluster.kubectl.patch("cronjob/db", {"spec": {"schedule": "*/5 * * * *"}})
    cluster.run_for(260)
    assert not cluster.state.objects("Job")
    cluster.run_for(20)
    assert len(cluster.state.objects("Job")) == 1


@pytest.mark.parametrize(("held", "wait"), [(30, 0), (950, 0), (1000, 59)])
def test_a_definition_outlasts_its_last_object_by_the_back_off(start, held, wait):
    """The fifteenth minute of polling ends after 978 s, and is followed by a pause of 81 s."""
    ship = small.obj("Ship", "a", apiVersion="a.io/v1")
    ship["metadata"]["finalizers"] = ["a.io/moored"]
    cluster = start(definition(), ship, check_model=True)
    assert cluster.kubectl.delete("customresourcedefinition/ships.a.io")
    cluster.run_for(held)
    assert cluster.kubectl.patch("ship/a", {"metadata": {"finalizers": None}})
    emptied_at = cluster.state.clock
    assert cluster.run_until(lambda s: not s.objects("CustomResourceDefinition"), within=300)
    assert cluster.state.clock - emptied_at == wait


@pytest.mark.parametrize(("kind", "is_kept"), [("StatefulSet", True), ("DaemonSet", False)])
def test_only_a_daemonset_releases_a_relabelled_revision(start, kind, is_kept):
    cluster = start(workload(kind), check_model=True)
    [revision] = cluster.state.objects("ControllerRevision")
    name = revision.metadata.name
    for target in (f"controllerrevision/{name}", f"{kind}/db"):
        assert cluster.kubectl.patch(target, {"metadata": {"labels": {"app": "other"}}})
    cluster.run_for(30)
    assert bool(cluster.state.get("ControllerRevision", name).metadata.owner_references) is is_kept


def test_a_rollback_needs_a_number(start):
    cluster = start(workload())
    annotations = {"deprecated.deployment.rollback.to": "last"}
    with cluster.kubectl.expect_rejection():
        cluster.kubectl.patch("deploy/db", {"metadata": {"annotations": annotations}})
