"""The pods that really answer, as opposed to those that the API shows as Ready."""

from functools import cache

import pytest
from attrs import evolve

from wavetank import (
    FULL,
    KUBE,
    CrashNode,
    CutNode,
    FrozenMap,
    FullConfig,
    KubeConfig,
    LoseReadiness,
    QueryError,
    View,
    key_of,
)
from wavetank.model.api.kinds import store_key_of
from wavetank.model.api.pod import with_ready_condition
from wavetank.model.machines.behaviour import Behaviour


@cache
def converged_cluster():
    faults = FrozenMap({"crash node": 1, "cut node": 1, "unwell pod": 1})
    return KUBE.start(KubeConfig(warm_up=6, faults=faults))


def ready_and_serving_counts(state):
    queries = state.ready_pods, state.serving_pods, state.ready_endpoints, state.serving_endpoints
    return [len(query("web")) for query in queries]


def first_pod():
    return converged_cluster().pods_of("web")[0]


def with_sandbox(change):
    plane, pod = converged_cluster(), first_pod()
    machine = plane.machines[pod.spec.node_name]
    machine = machine.with_pod(change(machine.pods[pod.metadata.uid]))
    return evolve(plane, machines=plane.machines.set(machine.name, machine))


def test_a_healthy_cluster_serves_from_its_ready_pods():
    assert ready_and_serving_counts(converged_cluster()) == [3, 3, 3, 3]
    assert converged_cluster().serving_pods("web") == converged_cluster().ready_pods("web")


def test_a_crashed_node_stops_serving_before_the_api_notices():
    plane = KUBE.step(converged_cluster(), CrashNode(first_pod().spec.node_name)).state
    assert ready_and_serving_counts(plane) == [3, 2, 3, 2]
    assert first_pod() not in plane.serving_pods("web")
    assert ready_and_serving_counts(evolve(FULL.start(FullConfig()), plane=plane)) == [3, 2, 3, 2]


def test_a_failed_readiness_probe_counts_before_it_is_reported():
    plane = KUBE.step(converged_cluster(), LoseReadiness(key_of(first_pod()))).state
    assert ready_and_serving_counts(plane) == [3, 2, 3, 2]


def test_a_partitioned_node_serves_even_if_its_pod_is_marked_unready():
    pod = first_pod()
    plane = KUBE.step(converged_cluster(), CutNode(pod.spec.node_name)).state
    unready = evolve(pod, status=with_ready_condition(pod.status, False, plane.clock))
    plane = evolve(plane, store=plane.store.put(store_key_of(pod), unready))
    assert ready_and_serving_counts(plane)[:2] == [2, 3]


def test_a_pod_that_is_being_stopped_does_not_serve():
    assert ready_and_serving_counts(
        with_sandbox(lambda sandbox: evolve(sandbox, state="stopping"))
    ) == [3, 2, 3, 2]


def test_a_pod_without_an_object_serves_only_through_its_stale_endpoint():
    plane = evolve(
        converged_cluster(), store=converged_cluster().store.delete(store_key_of(first_pod()))
    )
    assert ready_and_serving_counts(plane) == [2, 2, 3, 3]


@pytest.mark.parametrize(("answers", "serving"), [((0,), 3), ((10**9,), 2), ((0, 0), 2)])
def test_a_scripted_container_must_respond(answers, serving):
    def scripted(sandbox):
        run = evolve(sandbox.containers[0], behaviour=Behaviour(), answers=answers)
        return evolve(sandbox, containers=(run,))

    assert len(with_sandbox(scripted).serving_pods("web")) == serving


def test_a_misspelled_name_is_an_error():
    for query in (converged_cluster().serving_pods, converged_cluster().serving_endpoints):
        with pytest.raises(QueryError, match="did you mean 'web'"):
            query("wbe")


def test_controller_view_has_no_serving_pods_query():
    assert not hasattr(View(), "serving_pods")
