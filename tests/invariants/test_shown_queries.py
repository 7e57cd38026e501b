"""A user's declared invariant reads what kubectl shows, in machines and in hunts."""

import subprocess
import sys

import pytest

from wavetank import ApiEvent, evolve, history
from wavetank.core.extensions import user_invariants_for
from wavetank.core.models import model_named
from wavetank.invariants.checker import Checker
from wavetank.model.interface import Component, Transition

pytestmark = pytest.mark.slow

INVARIANTS = """
from wavetank import always, is_condition_true

@always("kube", reads=lambda state: state.objects("Pod"))
def containers_are_never_ready(pods):
    assert not any(is_condition_true(each.status.conditions, "ContainersReady") for each in pods)

@always("kube")
def reads_what_is_missing(state):
    assert not state.objects("Event")
    assert not state.objects("VolumeAttachment")
"""

MACHINES = """
from hypothesis import settings
from wavetank.stateful import KubeMachine

class Ready(KubeMachine):
    start_converged = True
    faults = {}
    user_operations = ["scale"]
    max_disturbances = 1
    vary = ()
    user_invariants = [containers_are_never_ready]

class Missing(Ready):
    user_invariants = [reads_what_is_missing]

TestReady = Ready.TestCase
TestMissing = Missing.TestCase
TestMissing.settings = settings(TestMissing.settings, max_examples=1)
"""


def output_of(folder, source, *command, exit_code=1):
    """Run in a new process, where no earlier test has installed the hooks."""
    (folder / "test_claims.py").write_text(source)
    done = subprocess.run(
        [sys.executable, "-m", *command], cwd=folder, capture_output=True, text=True, check=False
    )
    assert done.returncode == exit_code, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.mark.costly
def test_a_hunt_shows_derived_conditions_and_warns_of_events(tmp_path):
    options = ("--model", "kube", "--with", "test_claims.py", "--steps", "500", "--seed", "1")
    output = output_of(tmp_path, INVARIANTS, "wavetank", "hunt", *options)
    assert "containers_are_never_ready is violated" in output
    assert output.count("reads_what_is_missing sees no Events") == 1


@pytest.mark.costly
def test_a_machine_shows_them_too_and_warns_of_unsimulated_kinds(tmp_path):
    output = output_of(tmp_path, INVARIANTS + MACHINES, "pytest", "--tank-fix-seconds", "0")
    assert "containers_are_never_ready is violated" in output
    assert "reads_what_is_missing sees no Events" in output
    assert "create VolumeAttachment objects are not simulated" in output
    assert "1 failed, 1 passed" in output


OBSERVERS = """
from wavetank import ApiEvent, FrozenMap, always, ghost, history, is_condition_true, transition
from wavetank import Answered, Asked, Notified, encode_object, key_of
from wavetank.invariants.topics import Only

POD_WRITES = {"sees": (ApiEvent,), "of": ("Pod",)}

@ghost("kube", start=lambda state: FrozenMap(), **POD_WRITES)
def last_written(pods, before, event, after):
    return pods.set(event.uid, event.obj)

@always("kube", ghosts=(last_written,))
def queries_match_writes(state, pods):
    for each in state.objects("Pod"):
        written = pods.get(each.metadata.uid, each)
        assert encode_object(each) == encode_object(written)
        assert encode_object(each) == encode_object(state.object("Pod", key_of(each)))
        assert {each} == {written}

@transition("kube", **POD_WRITES)
def writes_start_from_queries(before, action, after, events):
    if old := events[0].before:
        assert old.status.conditions == before.get("Pod", events[0].key).status.conditions

@history("kube", start=0, ghosts=(last_written,), **POD_WRITES)
def monitors_match_ghosts(state, event, pods):
    assert {event.before} == {pods.get(event.uid, event.before)}
    if event.verb == "updated" and event.by.startswith("kubelet"):
        assert event.before.spec is event.obj.spec
        assert event.request.obj.spec.tolerations == event.obj.spec.tolerations
    return state

@history("kube", start=0, ghosts=(last_written,), sees=(Asked, Answered, Notified))
def clients_match_writes(state, seen, pods):
    if isinstance(seen, Asked):
        found = seen.view.list("Pod") if "Pod" in seen.view.kinds else ()
    else:
        found = [each.obj for each in getattr(seen, "events", None) or ()]
        found += [seen.response.obj] if isinstance(seen, Answered) else []
    for each in filter(None, found):
        written = pods.get(each.metadata.uid, each)
        if each.metadata.resource_version == written.metadata.resource_version:
            assert encode_object(each) == encode_object(written)
    return state

def containers_ready(event):
    return is_condition_true(event.obj.status.conditions, "ContainersReady")

@history("kube", start=0, only=Only(where=containers_ready), **POD_WRITES)
def no_write_has_ready_containers(state, event):
    assert not containers_ready(event)
    return state
"""


@pytest.mark.costly
def test_an_observed_write_has_the_fields_of_a_query(tmp_path):
    machines = MACHINES.replace("containers_are_never_ready", "no_write_has_ready_containers")
    true_claims = "queries_match_writes, writes_start_from_queries, monitors_match_ghosts"
    true_claims += ", clients_match_writes"
    machines = machines.replace("reads_what_is_missing", true_claims)
    output = output_of(tmp_path, OBSERVERS + machines, "pytest", "--tank-fix-seconds", "0")
    assert "no_write_has_ready_containers is violated" in output
    assert "1 failed, 1 passed" in output


@pytest.mark.costly
def test_the_replay_that_locates_a_message_observes_the_same_writes(tmp_path):
    options = ("--model", "kube", "--plain", "--steps", "500", "--seed", "1", "--samples", "2")
    output = output_of(
        tmp_path, OBSERVERS, "wavetank", "hunt", "--with", "test_claims.py", *options
    )
    assert "no_write_has_ready_containers is violated" in output


NODE_GHOST = """
from wavetank import ApiEvent, FrozenMap, always, ghost

@ghost("kube", start=lambda state: FrozenMap(), sees=(ApiEvent,), of=("Node",))
def last_written(nodes: FrozenMap[str, tuple], before, event, after):
    return nodes.set(event.key, (event.obj, after.get("Node", event.key)))

@always("kube", ghosts=(last_written,))
def addresses_match(state, nodes):
    for name, pair in nodes.items():
        assert {each.status.rest for each in pair} == {state.get("Node", name).status.rest}
"""


@pytest.mark.costly
def test_addresses_in_a_ghost_variable_keep_nodes_symmetric(tmp_path):
    command = (
        "wavetank explore --model kube nodes=2 replicas=1 --user-operations cordon --depth 3 "
        "--max-user-operations 1 --with test_claims.py --invariant addresses_match --symmetry"
    )
    output = output_of(tmp_path, NODE_GHOST, *command.split(), exit_code=3)
    assert "1 invariant holds" in output
    assert "disabled" not in output


@pytest.mark.usefixtures("registries")
def test_a_custom_model_around_a_cluster_shows_addresses():
    @history("kube", start=0, sees=(ApiEvent,))
    def reports_addresses(state, event):
        yield event.obj.status.rest["addresses"][0]["address"]
        return state

    kube = model_named("kube")
    plane = kube.start(kube.config())
    model = evolve(kube, components=(Component("kube", lambda pair: pair[0]),))
    checker = Checker.of(model, user_invariants_for(model))
    node = plane.stored_object("Node", "n1")
    event = ApiEvent("created", "Node", "n1", "", 1, "kubectl", node, None, None, 0)
    readings, _ = checker.start((plane, 0))
    _, findings = checker.read(readings, (plane, 0), None, Transition((plane, 1), (event,)))
    assert [each.evidence for each in findings] == [("172.18.0.2",)]
