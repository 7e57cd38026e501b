"""Programs of 0.7.0 keep their results in a cluster that shows more, and has more controllers."""

import pickle
from copy import copy, deepcopy

import pytest

from tests.compat.test_former_internals import former, load_former_pickle
from tests.stateful.passes.test_unsimulated_use import assert_warns
from tests.stateful.test_complete_cluster import SERVICE, STORAGE, manifest, workload, write
from wavetank import Behaviour, Condition, LabelSelector, encode_object, evolve, key_of
from wavetank.model.api.batch import JobSpec
from wavetank.model.cluster.config import batch_job
from wavetank.plugin.simulations import SimulationFactory
from wavetank.stateful import FullMachine, KubeMachine

pytestmark = pytest.mark.slow

UNAVAILABLE = Condition("Available", "False", reason="NoPods")


@pytest.fixture
def cluster(tank_simulation, tmp_path):
    return tank_simulation(write(tmp_path, workload(), SERVICE))


@pytest.mark.parametrize("kind", ["Pod", "Node", "Service"])
def test_a_shown_object_equals_the_stored_one_of_its_own_state(cluster, kind):
    shown = cluster.state.objects(kind)[0]
    stored = cluster.state.stored_object(kind, key_of(shown))
    assert "resourceVersion" in shown.metadata.rest
    assert shown == stored
    assert stored == shown
    assert {shown} == {stored} == {deepcopy(shown)}
    assert cluster.kubectl.patch(shown, {"metadata": {"labels": {"team": "a"}}})
    assert shown != cluster.state.stored_object(kind, key_of(shown))
    assert stored != cluster.state.objects(kind)[0]


@pytest.mark.parametrize("machine", [KubeMachine, FullMachine])
def test_a_copy_of_a_state_shows_the_same_fields(tank_simulation, tmp_path, machine):
    cluster = tank_simulation(write(tmp_path, workload()), machine=machine)
    copies = [cluster.current_run.state]
    assert "hostIP" in copies[0].pods_of("web")[0].status.rest
    copies += copy(cluster.state), deepcopy(cluster.state), pickle.loads(pickle.dumps(copies[0]))
    cluster.run_for(5)
    (pod,) = cluster.state.pods_of("web")
    for each in copies:
        assert each.pods_of("web")[0].status.conditions == pod.status.conditions


@pytest.mark.parametrize("kind", ["Pod", "Node", "Service"])
def test_a_lookup_by_key_has_the_fields_of_a_query(cluster, kind):
    shown = cluster.state.objects(kind)[0]
    assert encode_object(cluster.state.object(kind, key=key_of(shown))) == encode_object(shown)
    assert cluster.state.object(kind, "web") is None


def test_equal_copies_of_shown_objects_have_one_hash(cluster):
    assert cluster.kubectl.apply(batch_job(JobSpec()))
    cluster.run_for(1)
    kinds = ("Deployment", "Job", "Node", "Pod", "Service")
    for shown in (each for kind in kinds for each in cluster.state.objects(kind)):
        stored = cluster.state.stored_object(shown.kind, key_of(shown))
        assert {evolve(shown)} == {shown} == {stored}
        assert {evolve(shown.spec)} == {shown.spec} == {stored.spec}
        assert {evolve(shown.status)} == {shown.status} == {stored.status}


def test_shown_container_statuses_equal_the_stored_ones(tank_simulation, tmp_path):
    web = workload(initContainers=[{"name": "setup", "image": "setup:1"}])
    cluster = tank_simulation(write(tmp_path, web))
    (pod,) = cluster.state.pods_of("web")
    stored = cluster.state.stored_object("Pod", key_of(pod)).status
    for name in ("container_statuses", "init_container_statuses"):
        (shown,) = getattr(pod.status, name)
        assert "started" in shown.rest
        assert {shown} == set(getattr(stored, name)) == {pickle.loads(pickle.dumps(shown))}
    assert cluster.inject("container_crashes", key_of(pod))
    cluster.run_for(20)
    assert cluster.state.pods_of("web")[0].status.container_statuses != stored.container_statuses


def test_a_selector_that_requires_no_label_counts_no_system_object(cluster):
    assert len(cluster.state.objects("Service", labels=LabelSelector())) == 1
    assert cluster.state.objects("Service", labels={"component": "apiserver"})


def test_a_json_patch_appends_to_the_default_tolerations(cluster):
    (pod,) = cluster.state.pods_of("web")
    added = {"op": "add", "path": "/spec/tolerations/-", "value": {"key": "gpu"}}
    assert cluster.kubectl.patch(pod, [added], type="json")
    cluster.run_for(1)
    *defaults, last = cluster.state.pods_of("web")[0].spec.tolerations
    assert tuple(defaults) == pod.spec.tolerations
    assert last.key == "gpu"


@pytest.mark.parametrize("machine", [KubeMachine, FullMachine])
def test_unused_storage_is_gone_when_its_deletion_returns(tank_simulation, tmp_path, machine):
    kubectl = tank_simulation(write(tmp_path, SERVICE), machine=machine).kubectl
    disk = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}}
    volume = manifest("PersistentVolume", spec=disk | {"hostPath": {"path": "/data"}})
    for each in (volume, manifest("PersistentVolumeClaim", spec=STORAGE)):
        assert kubectl.apply(each)
        assert kubectl.delete(f"{each['kind']}/web")
        assert kubectl.apply(each)


def test_a_table_for_a_workload_warns_and_has_its_pods(request, tmp_path):
    with SimulationFactory(request.node, is_trial=True) as factory:
        assert "web-" in factory(write(tmp_path, workload())).kubectl.get_pods("web")
        assert_warns(factory, "no namespace 'web'.*pods_of")


def returns_early(found):
    if not found:
        return None
    return found.status


def asserts_first(found):
    assert found, "there is none"
    assert found.reason == "NoPods"
    return "False"


def fails_first(found):
    if not found:
        pytest.fail("there is none")
    return found.status


def fails_otherwise(found):
    if found:
        pass
    else:
        assert 0, "there is none"
    return found.status


def leaves_a_loop(given):
    for found in [given]:
        if not found:
            break
        return found.status
    return None


def assigns(given):
    if found := given:
        return found.status
    return None


@pytest.mark.parametrize(
    "status_of",
    [
        lambda found: found and found.status,
        lambda found: not found or found.status,
        lambda found: found.status if found else None,
        lambda found: next(each.status for each in [None, found] if each),
        returns_early,
        asserts_first,
        fails_first,
        fails_otherwise,
        leaves_a_loop,
        assigns,
    ],
)
def test_a_guard_still_tests_the_presence_of_a_condition(status_of):
    with pytest.warns(FutureWarning, match="is not None"):
        assert status_of(UNAVAILABLE) == "False"


@pytest.mark.filterwarnings("ignore:the truth value of a condition")
def test_a_false_condition_is_false_where_its_reason_only_explains_that():
    found = UNAVAILABLE
    assert (found or found.reason) == "NoPods"
    assert ("" if found else found.reason) == "NoPods"
    with pytest.raises(AssertionError, match="NoPods"):
        assert found, found.reason


@pytest.mark.filterwarnings("ignore:the truth value of a condition")
def test_a_failure_that_quotes_the_condition_is_no_guard():
    def status_of(found):
        if not found:
            pytest.fail(found.reason)
        return found.status

    with pytest.raises(pytest.fail.Exception, match="NoPods"):
        status_of(UNAVAILABLE)


def test_pickled_configurations_load():
    one = pickle.loads(b"\x80\x02cwavetank.model.unset_count\nUnsetCount\nK\x01\x85\x81.")
    update = former("model.cluster.config:UnsetApplyWith")("update")
    config = load_former_pickle(
        "model.cluster.config:KubeConfig", api_servers=one, apply_with=update
    )
    assert (config.api_servers, config.extra_informers) == (1, ())
    zero = former("model.machines.behaviour:_Unset")()
    behaviour = load_former_pickle("model.machines.behaviour:Behaviour", opens_after=zero)
    assert evolve(behaviour, answers_in=1) == Behaviour(answers_in=1)


def test_a_former_pickle_keeps_the_defaults_that_it_has_stated():
    unset = former("model.machines.behaviour:_Unset")()
    loaded = load_former_pickle("model.machines.behaviour:Behaviour", opens_after=0, stops_in=unset)
    assert loaded.as_declaration().named_fields() == {"opens_after": 0}
    assert type(loaded.stops_in) is int


def test_pickles_of_shown_states_and_objects_load():
    assert pickle.loads(b"cwavetank.stateful.execution.shown_state\n_unpickle\n(I1\ntR.") == 1
    assert pickle.loads(b"cwavetank.invariants.shown_equality\nequated_with\n(I1\nI2\ntR.") == 2
