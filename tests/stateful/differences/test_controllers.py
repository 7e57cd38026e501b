"""A pass warns of a difference from Kubernetes in the runs that meet it, and in no others."""

import pytest
from attrs import evolve

from tests.checks import small_inputs as small
from tests.fidelity.test_apply import manifest
from tests.stateful.differences.runs import warnings_of, workload
from tests.stateful.test_node_rules import app
from wavetank.stateful import KubeMachine
from wavetank.stateful.differences import controllers
from wavetank.stateful.differences.history import RunHistory

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
]

ROLL_OUT = {"spec": {"template": {"metadata": {"annotations": {"version": "2"}}}}}


def warnings_after(cluster, name, patch, **options):
    assert cluster.kubectl.patch(name, patch, **options)
    cluster.run_for(10)
    return warnings_of(cluster)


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


def test_a_burst_of_pods(start, is_met, monkeypatch):
    monkeypatch.setattr(controllers, "MAX_PODS_AT_ONCE", 2)
    patch = {"spec": {"replicas": 4 if is_met else 3}}
    assert ("20 a second" in warnings_after(start(workload()), "deploy/db", patch)) is is_met


def test_a_burst_of_deletions(start, is_met, monkeypatch):
    monkeypatch.setattr(controllers, "MAX_PODS_AT_ONCE", 1)
    patch = {"spec": {"replicas": 0 if is_met else 1}}
    found = warnings_after(start(workload(replicas=2)), "deploy/db", patch)
    assert ("20 a second" in found) is is_met


def test_a_compacted_write(start, is_met, monkeypatch):
    monkeypatch.setattr(controllers, "MAX_PODS_AT_ONCE", 1 if is_met else 2)
    cluster = start(workload())
    before = cluster.state
    cluster.kubectl.scale("db", 3)
    cluster.run_for(10)
    store = cluster.state.store
    for revision in (before.store.revision + 1, store.revision):
        compacted = evolve(cluster.state, store=store.compact(revision))
        assert any(controllers.bursts_of_pods(RunHistory(before, compacted))) is is_met


def test_a_machine_that_changes_a_schedule_warns(tmp_path):
    template = app("db", restartPolicy="Never")[0]["spec"]["template"]
    spec = {"schedule": "0 3 1 6 *", "jobTemplate": {"spec": {"template": template}}}
    path = tmp_path / "app.yaml"
    path.write_text(small.as_text([small.obj("CronJob", "db", spec=spec)]))

    class Backups(KubeMachine):
        manifests = path

    machine = Backups()
    assert machine.kubectl.patch("cronjob/db", {"spec": {"schedule": "0 4 1 6 *"}})
    assert "the new schedule of CronJob default/db" in warnings_of(machine)


def test_an_orphan_whose_owners_kind_is_defined_later(start, is_met):
    owner = {"apiVersion": "example.com/v1", "kind": "Widget", "name": "gone", "uid": "0a1b"}
    orphan = manifest("ConfigMap", "orphan", metadata={"ownerReferences": [owner]})
    schema = {"openAPIV3Schema": {"type": "object"}}
    spec = {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }
    definition = manifest(
        "CustomResourceDefinition", "widgets.example.com", "apiextensions.k8s.io/v1", spec=spec
    )
    cluster = start(workload())
    for each in (orphan, definition) if is_met else (definition, orphan):
        assert cluster.kubectl.apply(each)
        cluster.run_for(20)
    assert (cluster.state.get("ConfigMap", "orphan") is not None) is is_met
    assert ("has no owner" in warnings_of(cluster)) is is_met
