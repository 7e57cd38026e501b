"""The liveness invariants, on the converged example cluster and on states that violate them."""

import pytest
from attrs import evolve

from wavetank.invariants.checker import Checker
from wavetank.invariants.evaluation import Finding
from wavetank.invariants.invariant import declared_invariants
from wavetank.invariants.kube.apps.deployments import deployment_rollout_completes
from wavetank.invariants.kube.apps.replica_sets import replicaset_converges_to_desired_replicas
from wavetank.invariants.kube.networking.endpoint_slices import (
    endpointslice_endpoints_converge_to_pods,
)
from wavetank.invariants.kube.scheduler.placement import (
    bound_pods_satisfy_scheduling_constraints,
    pod_stays_pending_only_if_infeasible,
    pods_created_with_node_name,
    scheduler_eventually_binds_pod_that_fits,
)
from wavetank.invariants.reference.controllers.informers import informer_caches_converge
from wavetank.model.api.affinity import Affinity, PodAffinity, PodAffinityTerm
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import Container, Pod, PodSpec, ResourceRequirements
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.apiserver.api_server import start_api_server
from wavetank.model.apiserver.requests import Create
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.cluster.observed import ApiEvent, Bound
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Transition


def converged_state(rounds: int = 4) -> ControlPlane:
    """The example cluster after a few fair rounds."""
    plane = KUBE.start(KUBE.config())
    for _ in range(rounds):
        for action in KUBE.recovery(plane):
            if KUBE.why_not(plane, action) is None:
                plane = KUBE.step(plane, action).state
    return plane


PLANE = converged_state()
AT_REST = [
    replicaset_converges_to_desired_replicas,
    deployment_rollout_completes,
    scheduler_eventually_binds_pod_that_fits,
    endpointslice_endpoints_converge_to_pods,
    informer_caches_converge,
    pod_stays_pending_only_if_infeasible,
    bound_pods_satisfy_scheduling_constraints,
]


def with_object(plane: ControlPlane, obj) -> ControlPlane:
    key = store_key(obj.kind, f"{obj.metadata.namespace}/{obj.metadata.name}".lstrip("/"))
    return evolve(plane, store=plane.store.put(key, obj))


def without_object(plane: ControlPlane, kind: str, key: str) -> ControlPlane:
    return evolve(plane, store=plane.store.delete(store_key(kind, key)))


@pytest.mark.parametrize("check", AT_REST, ids=lambda check: check.__name__)
def test_example_cluster_converges(check) -> None:
    assert list(check(PLANE)) == []


def test_missing_pod_is_reported() -> None:
    pod = PLANE.objects("Pod")[0]
    short = without_object(PLANE, "Pod", f"default/{pod.metadata.name}")
    assert "has 2 active pods, but spec.replicas=3" in next(
        replicaset_converges_to_desired_replicas(short)
    )
    assert "do not match its pods" in next(endpointslice_endpoints_converge_to_pods(short))
    fresh = {name: start_api_server(each, short.store) for name, each in short.servers.items()}
    lost = evolve(short, servers=FrozenMap(fresh))
    assert "still has the deleted" in next(informer_caches_converge(lost))


def test_schedulable_pod_left_pending_is_reported() -> None:
    pod = PLANE.objects("Pod")[0]
    name = pod.metadata.name
    pending = with_object(PLANE, evolve(pod, spec=evolve(pod.spec, node_name="")))
    assert f"pod default/{name} is still Pending" in next(
        scheduler_eventually_binds_pod_that_fits(pending)
    )
    assert "though it fits on" in next(pod_stays_pending_only_if_infeasible(pending))


@pytest.mark.parametrize("near", ["web", "nobody"])
def test_pending_pod_is_excused_by_unsatisfiable_pod_affinity(near: str) -> None:
    term = PodAffinityTerm(LabelSelector(FrozenMap({"app": near})), "kubernetes.io/hostname")
    spec = PodSpec(
        (Container("main", "web:1"),), affinity=Affinity(pod_affinity=PodAffinity((term,)))
    )
    plane = with_object(PLANE, Pod(ObjectMeta("late"), spec))
    for check in (
        pod_stays_pending_only_if_infeasible,
        scheduler_eventually_binds_pod_that_fits,
    ):
        assert bool(list(check(plane))) == (near == "web"), check.__name__


def test_binding_more_than_any_placement_allows_is_reported() -> None:
    plane = PLANE
    for node in PLANE.objects("Node"):
        small = evolve(node.status, allocatable=node.status.allocatable.set("cpu", 100))
        plane = with_object(plane, evolve(node, status=small))
    said = next(bound_pods_satisfy_scheduling_constraints(plane))
    assert "free cpu: 300m in total on 3 nodes" in said


def test_leftover_old_replica_set_is_reported() -> None:
    (rs,) = PLANE.objects("ReplicaSet")
    container = evolve(rs.spec.template.spec.containers[0], image="web:0")
    template = evolve(rs.spec.template, spec=evolve(rs.spec.template.spec, containers=(container,)))
    old = with_object(PLANE, evolve(rs, spec=evolve(rs.spec, template=template)))
    said = list(deployment_rollout_completes(old))
    assert said == [
        "Deployment default/web has no ReplicaSet for its current pod template",
        f"old ReplicaSet {key_of(rs)} still has 3 replicas; expected 0",
    ]


def test_pod_with_a_preset_node_name_bypasses_the_scheduler() -> None:
    """It may not fit: the kubelet turns it away. What the scheduler binds is held to the room."""
    asks = Container("main", "huge:1", ResourceRequirements(FrozenMap({"cpu": 9000})))
    huge = Pod(ObjectMeta("huge"), PodSpec((asks,), node_name="n1"))
    node = example_node("n1", "zone-a")
    checker = Checker.of(
        KUBE,
        [i for i in declared_invariants() if i.name == "single_scheduler_never_overcommits_node"],
    )
    plane = KUBE.start(KubeConfig(nodes=(node,), objects=(huge,), edits=(huge,)))
    bound = Transition(plane, (Bound("default/huge", "uid", "n1", "scheduler"),))
    assert findings_after_binding(checker, plane, bound) == ()

    (broken,) = findings_after_binding(checker, evolve(plane, config=KubeConfig(objects=())), bound)
    assert broken.evidence == (
        "node n1 is overcommitted: its bound pods request cpu=9, but allocatable is cpu=2",
    )


def test_pod_created_mid_run_with_a_node_name_is_tracked() -> None:
    (pod,) = (pod for pod in PLANE.objects("Pod") if pod.spec.node_name == "n1")
    created = ApiEvent(
        "created", "Pod", key_of(pod), pod.metadata.uid, 9, "kubectl", pod, None, Create(pod), 0
    )
    assert pods_created_with_node_name(frozenset(), PLANE, created, PLANE) == {pod.metadata.uid}
    unbound = evolve(created, obj=evolve(pod, spec=evolve(pod.spec, node_name="")))
    assert not pods_created_with_node_name(frozenset(), PLANE, unbound, PLANE)


def findings_after_binding(
    checker: Checker, plane: ControlPlane, bound: Transition
) -> tuple[Finding, ...]:
    """What is found when a pod is bound in this state."""
    readings, _ = checker.start(plane)
    return checker.read(readings, plane, CatchUp("scheduler"), bound)[1]
