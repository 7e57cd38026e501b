"""``place`` on one path, and on the state of a simulated cluster."""

from functools import cache
from random import Random

import pytest
from attrs import evolve

from tests.support.clock import HANG_SECONDS
from tests.support.paths import ROOT
from wavetank import (
    FULL,
    KUBE,
    BadInput,
    FrozenMap,
    FullConfig,
    KubeConfig,
    Node,
    Pod,
    Question,
    place,
)
from wavetank.engine.placement import decide_placement
from wavetank.invariants.checker import Checker
from wavetank.invariants.feasibility.deadline import start_deadline
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.demand import PodDemand
from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.kinds import store_key_of
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.search.walks.random_walk import generate_episodes

LOSE_ONE = Question(lose=1)


@cache
def converged_cluster():
    return KUBE.start(KubeConfig(warm_up=6))


def with_objects(plane, objects):
    for obj in objects:
        plane = evolve(plane, store=plane.store.put(store_key_of(obj), obj))
    return plane


def with_one_pod_per_node(plane):
    def limited(node):
        room = FrozenMap({**node.status.allocatable, "pods": 1})
        return evolve(node, status=evolve(node.status, allocatable=room))

    return with_objects(plane, map(limited, plane.objects(Node)))


def test_one_path_is_a_string_or_a_path():
    folder = ROOT / "examples" / "port"
    verdicts = {place(each).verdict for each in (str(folder), folder, [folder], [str(folder)])}
    assert verdicts == {"feasible"}


def test_unsupported_argument_type_is_rejected():
    with pytest.raises(BadInput, match="expected paths of manifests or a cluster's state"):
        place(KubeConfig())


def test_a_state_survives_the_loss_of_a_node_only_with_spare_room():
    assert place(converged_cluster(), LOSE_ONE).why_not == ""
    assert place(evolve(FULL.start(FullConfig()), plane=converged_cluster()), LOSE_ONE)
    full = with_one_pod_per_node(converged_cluster())
    assert place(full)
    report = place(full, LOSE_ONE)
    assert not report
    assert report.why_not.startswith("infeasible after losing n")


def test_pods_that_do_not_exist_yet_count():
    assert place(KUBE.start(KubeConfig())).pods == 3


def test_undecided_is_not_true():
    def foreign(pod):
        return evolve(pod, spec=evolve(pod.spec, scheduler_name="other"))

    report = place(
        with_objects(converged_cluster(), map(foreign, converged_cluster().objects(Pod))), LOSE_ONE
    )
    assert report.verdict == "undecided"
    assert not report
    assert "custom schedulers" in report.why_not


def test_a_cluster_without_nodes_is_infeasible():
    plane = converged_cluster()
    for node in plane.objects(Node):
        plane = evolve(plane, store=plane.store.delete(store_key_of(node)))
    assert place(plane, LOSE_ONE).verdict == "infeasible"


def test_placement_is_cached_while_only_time_passes():
    later = converged_cluster()
    for _ in range(8):
        later = run_fair_round(KUBE, later)
    assert later.store.revision > converged_cluster().store.revision
    assert place(later, LOSE_ONE) is place(converged_cluster(), LOSE_ONE)


def test_one_node_to_drain_can_be_a_string():
    assert Question(drain="n1") == Question(drain=["n1"]) == Question(drain=("n1",))
    assert place(converged_cluster(), Question(drain=["n1"]))


@pytest.mark.costly
def test_fields_omitted_from_the_cache_key_change_no_verdict():
    runs = generate_episodes(KUBE, KubeConfig(warm_up=6), Checker.of(KUBE, ()), Random(1))
    verdicts = set()
    for _, run in zip(range(25), runs, strict=False):
        for state in (run.state, with_one_pod_per_node(run.state)):
            whole = Manifests(tuple(obj for kind in KINDS for obj in state.objects(kind)))
            demand = PodDemand(whole, whole.of_kind("Node"))
            for question in (Question(), LOSE_ONE) if demand.nodes else (Question(),):
                expected = decide_placement(demand, question, start_deadline(HANG_SECONDS)).verdict
                assert place(state, question).verdict == expected
                verdicts.add(expected)
    assert {"feasible", "infeasible"} <= verdicts
