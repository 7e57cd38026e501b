"""``kubectl.create`` fails if the object exists, and any call fails if its object is gone."""

import json

import pytest
from hypothesis import settings
from hypothesis.stateful import rule

from wavetank.core.errors import BadInput
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.stateful import FullMachine, KubeMachine
from wavetank.stateful.passes.statistics import pop_totals
from wavetank.stateful.runner import run_machine_test

pytestmark = pytest.mark.slow


def lock(holder):
    metadata = {"name": "lock"}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"by": holder}}


def error_of(kubectl):
    return kubectl.last_error.code, kubectl.last_error.reason


@pytest.mark.costly
@pytest.mark.parametrize("machine", [KubeMachine, FullMachine])
def test_only_the_first_creation_succeeds(tank_simulation, machine):
    cluster = tank_simulation(machine=machine)
    kubectl = cluster.kubectl
    assert kubectl.create(lock("a"))
    assert kubectl.last_error is None
    for holder in "ab":
        assert not kubectl.create(lock(holder))
        assert error_of(kubectl) == (409, "AlreadyExists")
    stored = cluster.state.get("ConfigMap", "lock")
    assert stored.data == {"by": "a"}
    assert not stored.metadata.annotations

    assert kubectl.delete("configmap/lock")
    assert kubectl.create(lock("b"))
    assert kubectl.apply(lock("c"))


def test_an_existing_node_cannot_be_created(tank_simulation):
    kubectl = tank_simulation().kubectl
    assert not kubectl.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1"}})
    assert error_of(kubectl) == (409, "AlreadyExists")


def test_a_bad_argument_names_the_call(tank_simulation):
    with pytest.raises(BadInput, match=r"^create: expected YAML"):
        tank_simulation().kubectl.create(3)


class CreatesTwice(KubeMachine):
    start_converged = True
    built_in_rules = False
    faults = {}
    user_operations = ()
    fix_seconds = 0

    @rule()
    def create(self):
        values = {"stringData": {"password": "correct-horse"}}
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "login"}} | values
        is_new = self.kubectl.create(secret)
        assert is_new


def test_a_creation_is_stored_without_secrets_and_replays():
    with pytest.raises(AssertionError) as caught:
        run_machine_test(CreatesTwice, settings(CreatesTwice.TestCase.settings, database=None))
    pop_totals()
    text = dump_trace(caught.value.wavetank_trace)
    assert "correct-horse" not in text
    assert "Y29ycmVjdC1ob3JzZQ" not in text
    assert [each["do"] for each in json.loads(text)["actions"]].count("kubectl_create") == 2
    assert replay(load_trace(text, "trace.json")).outcome == "same"


@pytest.mark.costly
def test_objects_that_the_cluster_made_are_not_found_once_deleted(tank_simulation):
    cluster = tank_simulation()
    kubectl = cluster.kubectl
    pod = cluster.state.objects("Pod")[0].metadata.name
    replica_set = f"rs/{cluster.state.objects('ReplicaSet')[0].metadata.name}"
    assert kubectl.delete("deployment/web")
    cluster.run_for(60)
    calls = [
        lambda: kubectl.delete(replica_set),
        lambda: kubectl.delete(replica_set, cascade="orphan"),
        lambda: kubectl.scale(replica_set, 1),
        lambda: kubectl.patch(replica_set, {"metadata": {"labels": {"a": "b"}}}),
        lambda: kubectl.evict(pod),
        lambda: kubectl.delete(f"pod/{pod}"),
        lambda: kubectl.scale("web", 1),
        lambda: kubectl.set_image("web", "web:v2"),
        lambda: kubectl.set_load("web", cpu="1"),
        lambda: kubectl.rollout_restart("web"),
        lambda: kubectl.rollout_status("web"),
        lambda: kubectl.rollout_undo("web"),
    ]
    for call in calls:
        assert not call()
        assert error_of(kubectl) == (404, "NotFound")

    with pytest.raises(BadInput, match="it does not exist"):
        kubectl.delete(f"{replica_set}x")
    with pytest.raises(BadInput, match="it does not exist"):
        kubectl.delete(replica_set, namespace="other")
    with pytest.raises(BadInput, match="unknown workload 'wbe'"):
        kubectl.scale("wbe", 1)


@pytest.mark.costly
def test_an_object_of_another_client_is_not_found_once_deleted(tank_simulation):
    cluster = tank_simulation(machine=FullMachine)
    assert cluster.api_client().create("lock").wait()
    assert cluster.kubectl.delete("configmap/lock")
    assert not cluster.kubectl.delete("configmap/lock")
    assert error_of(cluster.kubectl) == (404, "NotFound")


def test_a_deleted_node_is_not_found(tank_simulation):
    kubectl = tank_simulation().kubectl
    assert kubectl.delete_node("n1")
    for method in "cordon", "uncordon", "drain", "delete_node", "replace_node":
        assert not getattr(kubectl, method)("n1")
        assert error_of(kubectl) == (404, "NotFound"), method
    assert not kubectl.delete("node/n1")
    assert error_of(kubectl) == (404, "NotFound")
