"""A test is warned where its run was quicker than a real one, or skipped a step."""

# ruff: noqa: F811

import pytest

from tests.fidelity.test_apply import deployment, manifest, start  # noqa: F401
from tests.stateful.test_model_differences import is_met  # noqa: F401
from wavetank.model.cluster.failures import RefuseWrite
from wavetank.stateful import early_recoveries
from wavetank.stateful.execution.unsimulated_use import unsimulated_causes
from wavetank.stateful.weak_passes import note_gaps

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:.*recovered early")]
ignores_weak_pass = pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning")


def warnings_of(cluster):
    note_gaps(cluster._wavetank, gaps := {})
    return " ".join(gaps.values())


def test_a_restart_after_a_back_off(start, is_met):
    cluster = start(deployment())
    [pod] = cluster.state.pods_of("web")
    for _ in range(2 if is_met else 1):
        assert cluster.inject("container_crashes", f"default/{pod.metadata.name}")
        cluster.run_for(12)
    assert cluster.state.pods_of("web")[0].status.ready
    assert ("from CrashLoopBackOff" in warnings_of(cluster)) is is_met


@pytest.mark.parametrize(
    ("period", "threshold", "warns"), [(10, 1, True), (2, 5, True), (2, 1, False)]
)
def test_the_probes_after_lost_readiness(start, period, threshold, warns):
    probe = {"httpGet": {"port": 80}, "periodSeconds": period, "successThreshold": threshold}
    cluster = start(deployment(containers=[{"name": "a", "image": "a:1", "readinessProbe": probe}]))
    cluster.inject("lose_readiness")
    cluster.run_for(5)
    cluster.heal()
    cluster.run_for(2)
    assert cluster.state.ready_pods("web")
    assert ("probes, so allow another 10 s" in warnings_of(cluster)) is warns


def test_a_retried_update_of_the_cordon_taint(start, is_met):
    state = start(deployment()).state
    refused = RefuseWrite("cordon-taint-controller#2" if is_met else "scheduler")
    assert any(early_recoveries.early_recoveries(state, state, [refused])) is is_met


@ignores_weak_pass
def test_a_burst_of_removals(start, is_met, monkeypatch):
    monkeypatch.setattr(early_recoveries, "MAX_WRITES_BETWEEN_HEARTBEATS", 1)
    cluster = start(*(manifest("ConfigMap", name) for name in "ab"), deployment())
    assert cluster.kubectl.delete("configmap/a")
    cluster.run_for(0 if is_met else 60)
    assert cluster.kubectl.delete("configmap/b")
    assert ("over 1 ConfigMap objects" in warnings_of(cluster)) is is_met


def test_the_availability_of_a_stateful_set(start, is_met):
    web = deployment() | {"kind": "StatefulSet"}
    web["spec"]["minReadySeconds"] = 8
    cluster = start(web)
    assert cluster.kubectl.scale("web", 2 if is_met else 0)
    assert cluster.kubectl.rollout_status("web")
    cluster.run_for(10)
    assert ("another 8 s" in warnings_of(cluster)) is is_met


@ignores_weak_pass
def test_lifted_gates_are_named_by_a_pass_and_by_a_failure(start, is_met):
    cluster = start(deployment(schedulingGates=[{"name": "example.com/queue"}] if is_met else []))
    for text in (warnings_of(cluster), " ".join(unsimulated_causes(cluster._wavetank.gaps))):
        assert ("gates of Deployment default/web" in text) is is_met


@ignores_weak_pass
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
    cluster = start()
    for each in (orphan, definition) if is_met else (definition, orphan):
        assert cluster.kubectl.apply(each)
        cluster.run_for(20)
    assert (cluster.state.get("ConfigMap", "orphan") is not None) is is_met
    assert ("has no owner" in warnings_of(cluster)) is is_met
