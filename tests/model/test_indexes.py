"""The indexes that follow a map or a store give the answers of a scan, in any order of states."""

from random import Random

import pytest
from attrs import evolve

from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.queries import WORKLOAD_DEPENDENTS, Queries
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.service import Service, ServiceSpec
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.index import InformerCache
from wavetank.model.client.label_index import services_selecting
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.process_actions import Relist
from wavetank.model.cluster.recovery import pending_container_actions, spontaneous_container_actions
from wavetank.model.controllers.endpoint_slices import service_selects_pod
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.map_index import MapIndex


@pytest.mark.slow
@pytest.mark.parametrize("size", [20, 600])
def test_index_follows_updates_and_jumps_between_versions(size):
    random, index = Random(size), MapIndex(lambda value: value)

    def terms():
        return tuple(random.choices("abcde", k=random.randrange(4)))

    versions = [FrozenMap({f"k{n}": terms() for n in range(size)})]
    for _ in range(300):
        entries, key = random.choice(versions[-3:]), f"k{random.randrange(size + 9)}"
        versions.append(entries.set(key, terms()) if random.randrange(3) else entries.discard(key))
        for each in versions[-1], random.choice(versions):
            assert index.keys_with(each, "ab") == [k for k, v in each.items() if {*v} & {*"ab"}]
            assert index.keys_with_all(each, "ab") == [
                k for k, v in each.items() if {*v} >= {*"ab"}
            ]


def test_index_recovers_from_an_interrupted_update():
    index, entries = MapIndex(lambda value: (6 // value,)), FrozenMap({"a": 1, "b": 2})
    assert index.keys_with(entries, [6]) == ["a"]
    with pytest.raises(ZeroDivisionError):
        index.keys_with(FrozenMap({"a": 3, "b": 0}), [6])
    assert index.keys_with(entries, [6]) == ["a"]


def random_labels(random):
    return FrozenMap({name: random.choice("xy") for name in "abc" if random.randrange(3)})


def random_meta(random):
    name, namespace = f"o{random.randrange(20)}", random.choice(("one", "two"))
    return ObjectMeta(name=name, namespace=namespace, labels=random_labels(random))


@pytest.mark.slow
def test_selection_by_label_follows_relabelled_and_deleted_pods():
    random, cache = Random(0), InformerCache()
    for version in range(300):
        pod, labels = Pod(random_meta(random)), random_labels(random)
        cache = cache.set(key_of(pod), CachedObject(pod, version))
        if version % 5 == 0:
            cache = cache.discard(random.choice([*cache]))
        expected = [
            e for e in cache.in_namespace("one") if labels.items() <= e.metadata.labels.items()
        ]
        assert cache.selected("one", LabelSelector(labels)) == expected


@pytest.mark.slow
def test_services_of_a_pod_follow_changed_selectors():
    random, services = Random(0), FrozenMap()
    for version in range(200):
        service = Service(random_meta(random), ServiceSpec(selector=random_labels(random)))
        services = services.set(key_of(service), CachedObject(service, version))
        pod = Pod(random_meta(random))
        old = evolve(pod, metadata=evolve(pod.metadata, labels=random_labels(random)))

        def selecting(candidates, pods=(pod, old)):
            return [e for e in candidates if any(service_selects_pod(e, each) for each in pods)]

        everything = (each.obj for each in services.values())
        assert selecting(services_selecting(services, pod, old)) == selecting(everything)


@pytest.fixture(scope="module")
def walk():
    """The states of a random run with faults and user operations, shuffled."""
    random, states = Random(1), []
    for _ in range(6):
        state = KUBE.start(KubeConfig(warm_up=2, watch_window=3))
        for _ in range(60):
            rules = random.choices(KUBE.rules, [each.weight or 1 for each in KUBE.rules], k=300)
            actions = next(filter(None, (list(rule.enabled(state)) for rule in rules)))
            state = KUBE.step(state, random.choice(actions)).state
            states.append(state)
    return [*states, *random.sample(states, 60)]


@pytest.mark.slow
def test_store_index_agrees_with_listing(walk):
    kinds = tuple(WORKLOAD_DEPENDENTS)
    for state in walk:
        for each in (*state.objects("Deployment"), *state.objects("ReplicaSet")):
            for name in each.metadata.name, key_of(each), f"other/{each.metadata.name}":
                assert state._named(kinds, name) == Queries._named(state, kinds, name)
            for kind in "Pod", "ReplicaSet":
                uids = {each.metadata.uid}
                assert state._dependents(kind, uids) == Queries._dependents(state, kind, uids)
        assert state.pods_of("web") == state.pods_of("web", kind="Deployment")
        for key in map(key_of, state.objects("Service")):
            assert state._endpoints_of(key) == [*Queries._endpoints_of(state, key)]
    assert len({state.pods_of("web") for state in walk}) > 5
    assert len({state.endpoints("web") for state in walk}) > 1


@pytest.mark.slow
def test_idle_checks_miss_no_enabled_action(walk):
    for check, actions in (
        (pending_container_actions, spontaneous_container_actions),
        (lambda state: state.has_closed_watch(), lambda state: map(Relist, state.streams)),
    ):
        idle = [state for state in walk if not check(state)]
        assert 0 < len(idle) < len(walk)
        assert all(KUBE.why_not(state, each) for state in idle for each in actions(state))


@pytest.mark.slow
def test_pending_container_actions_keep_the_enabled_ones_in_order(walk):
    for state in walk:
        pending, everything = (
            [each for each in actions(state) if KUBE.why_not(state, each) is None]
            for actions in (pending_container_actions, spontaneous_container_actions)
        )
        assert pending == everything
