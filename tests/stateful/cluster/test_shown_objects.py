"""The objects that a test queries show the server's further fields, and equal the stored ones."""

import pickle
from copy import copy, deepcopy

import pytest

from tests.stateful.cluster.test_complete_cluster import SERVICE, STORAGE, manifest, workload, write
from tests.stateful.passes.test_unsimulated_use import assert_warns
from wavetank import LabelSelector, encode_object, evolve, key_of
from wavetank.model.api.batch import JobSpec
from wavetank.model.cluster.config import batch_job
from wavetank.plugin.simulations import SimulationFactory
from wavetank.stateful import FullMachine, KubeMachine

pytestmark = pytest.mark.slow


@pytest.fixture
def cluster(tank_simulation, tmp_path):
    return tank_simulation(write(tmp_path, workload(), SERVICE))


@pytest.mark.parametrize("kind", ["Pod", "Node", "Service"])
def test_a_shown_object_equals_the_stored_one_of_its_own_state(cluster, kind):
    shown = cluster.state.objects(kind)[0]
    stored = cluster.state.stored_object(kind, key_of(shown))
    assert shown.metadata.resource_version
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


@pytest.mark.costly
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
