"""Every reader gets the present resourceVersion, although equal objects can differ in it."""

import pickle

import pytest

from tests.stateful.cluster.test_complete_cluster import SERVICE, workload, write
from wavetank import Answered, ApiEvent, Notified, ObjectMeta, encode_object, evolve, history
from wavetank.model.api.object_codec import decode_object
from wavetank.model.digest import digest
from wavetank.model.etcd.mvcc import Store
from wavetank.search.explore.fingerprints import Fingerprinter
from wavetank.stateful import FullMachine, KubeMachine


def version(obj):
    text = obj.metadata.resource_version
    assert text == encode_object(obj)["metadata"]["resourceVersion"]
    return int(text)


def test_the_version_distinguishes_stores_but_not_objects():
    service = decode_object(SERVICE)
    once = Store().put("web", service)
    twice = once.put("web", service)
    first, second = (each.get("web").value for each in (once, twice))
    copies = pickle.loads(pickle.dumps(second)), decode_object(encode_object(second))
    assert [version(each) for each in (first, second, *copies)] == [2, 3, 3, 3]
    for identify in (lambda value: value, digest, Fingerprinter()):
        assert len({identify(each) for each in (service, first, second, *copies)}) == 1
        assert identify(once.keys) != identify(twice.keys)


def test_a_pickle_without_the_field_loads():
    metadata = ObjectMeta.__new__(ObjectMeta)
    metadata.__setstate__({"name": "web"})
    assert evolve(metadata).resource_version == ""


@pytest.mark.costly
@pytest.mark.usefixtures("registries")
@pytest.mark.parametrize("machine", [KubeMachine, FullMachine])
def test_no_cache_keeps_the_version_of_an_equal_object(tank_simulation, tmp_path, machine):
    checked = set()

    @history("kube", start=0, sees=(ApiEvent, Answered, Notified))
    def versions_are_current(state, seen):
        for each in getattr(seen, "events", None) or (getattr(seen, "response", seen),):
            if getattr(each, "obj", None) and getattr(each, "verb", "") != "deleted":
                assert version(each.obj) == each.resource_version
                checked.add(type(seen))
        return state

    manifests = write(tmp_path, workload(), SERVICE)
    cluster = tank_simulation(manifests, machine=machine, user_invariants=[versions_are_current])
    pods = []
    for team in "abab":
        (pod,) = cluster.state.pods_of("web")
        assert cluster.kubectl.patch(pod, {"metadata": {"labels": {"team": team}}})
        cluster.run_for(1)
        state = cluster.state
        found = (*state.objects("Pod"), *state.ready_pods("web"), *state.pods_of("web"))
        found += (state.get("Pod", pod.metadata.name), *state.pods_on_node(pod.spec.node_name))
        (latest,) = set(map(version, found))
        assert latest > version(pod)
        pods.append(found[0])
        plane = getattr(state, "plane", state)
        assert all(version(each.value) == each.mod_revision for each in plane.store.keys.values())
        informers = (each for stream in plane.informers.values() for each in stream.values())
        for cached in (each for informer in informers for each in informer.objects.values()):
            assert version(cached.obj) == cached.resource_version
    assert pods[:2] == pods[2:]
    assert cluster.kubectl.delete(pod)
    cluster.run_for(2)
    assert checked == {ApiEvent, Answered, Notified}


@pytest.mark.slow
def test_an_applied_object_has_no_precondition(tank_simulation, tmp_path):
    cluster = tank_simulation(write(tmp_path, SERVICE))
    old = cluster.state.get("Service", "web")
    assert cluster.kubectl.patch(old, {"metadata": {"labels": {"team": "a"}}})
    assert cluster.kubectl.apply(old)
    assert cluster.kubectl.delete(old)
    assert cluster.kubectl.apply(old)
    assert version(cluster.state.get("Service", "web")) > version(old)
