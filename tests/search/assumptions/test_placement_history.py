"""The placements that rollouts and drains leave, compared with real runs, and drawn placements."""

from collections import Counter
from random import Random

import pytest

from tests.search.assumptions.test_placement import (
    HOST,
    ROLL_OUT,
    ZONE,
    all_layouts,
    apart,
    checked_run,
    cluster,  # noqa: F401
    selecting,
    spread,
    where,
    workload,
)
from wavetank import FrozenMap
from wavetank.core.variants.convergence import pending_work
from wavetank.core.variants.restrictions import Restrictions
from wavetank.manifests.inventory.default_cluster import as_default_cluster
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.users import Drain, Uncordon
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.search.assumptions.drawn_placement import draw_label
from wavetank.search.assumptions.placement import worst_placements

BY_REVISION = {"matchLabelKeys": ["pod-template-hash"]}
HONOURED = BY_REVISION | {"nodeTaintsPolicy": "Honor"}
NO_EVICTION = {
    "apiVersion": "policy/v1",
    "kind": "PodDisruptionBudget",
    "metadata": {"name": "web"},
    "spec": {"maxUnavailable": 0, "selector": selecting("web")},
}


@pytest.fixture
def worst(cluster):  # noqa: F811
    def search(*documents, **changes):
        changes = {"images": ("web:2",), "user_operations": None} | changes
        config = as_default_cluster(cluster(*documents, **changes))
        return worst_placements(KUBE, Restrictions(start_converged=True).apply(KUBE, config))

    return search


def histories(found):
    starts = {e.label: KUBE.start(e.config) for e in found.placements if "left by" in e.label}
    assert not any(map(pending_work, starts.values()))
    return {label: where(state) for label, state in starts.items()}


def without_surge(web):
    web["spec"]["strategy"] = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    return web


@pytest.mark.slow
@pytest.mark.parametrize(
    ("documents", "zones", "expected"),
    [
        ([workload(replicas=2, **spread())], "ab", {"a rollout": {"n1": 2}}),
        ([workload(replicas=2, **spread(**HONOURED))], "ab", {"a drain of n2": {"n1": 2}}),
        ([workload(**spread(**HONOURED))], "abc", {"a drain of n3": {"n1": 2, "n2": 1}}),
        (
            [workload(replicas=2, kind="StatefulSet", **spread(nodeTaintsPolicy="Honor"))],
            "ab",
            {"a drain of n2": {"n1": 2}},
        ),
        ([workload(replicas=2, **spread(**HONOURED))], "abc", {}),
        ([workload(replicas=2, **spread(**HONOURED, minDomains=2))], "ab", {}),
        ([workload(replicas=2, **spread(**HONOURED)), NO_EVICTION], "ab", {}),
        ([workload(replicas=2, cpu=1200, **spread(**HONOURED))], "ab", {}),
        ([workload(replicas=2, **spread(**BY_REVISION))], "ab", {}),
        ([workload(replicas=2, **spread(ZONE, **HONOURED))], "abab", {}),
        ([without_surge(workload(replicas=2, **spread()))], "ab", {}),
        ([workload()], "abc", {}),
    ],
)
def test_history_adds_only_what_it_reaches_and_packing_does_not(worst, documents, zones, expected):
    found = histories(worst(*documents, zones=zones))
    assert found == {f"as left by {label}": nodes for label, nodes in expected.items()}


@pytest.mark.slow
@pytest.mark.parametrize(("replicas", "zones"), [(2, "ab"), (3, "abc"), (4, "ab")])
def test_a_simulated_rollout_leaves_the_same_placement(worst, replicas, zones):
    found = worst(workload(replicas=replicas, **spread()), zones=zones)
    simulated = where(checked_run(found.placements[0].config, ROLL_OUT))
    assert histories(found)["as left by a rollout"] == simulated


@pytest.mark.slow
def test_a_simulated_drain_leaves_the_same_placement(worst):
    found = worst(workload(replicas=2, **spread(**HONOURED)), zones="ab")
    simulated = where(checked_run(found.config, Drain("n2"), Uncordon("n2")))
    assert histories(found) == {"as left by a drain of n2": simulated}


def test_the_explanation_names_the_history(worst):
    (placement,) = worst(workload(replicas=2, **spread(**HONOURED)), zones="ab").placements
    shared, history, *_ = placement.explain(KUBE.start(placement.config)).splitlines()
    assert shared == "Both pods of Deployment web are on node n1."
    assert history.startswith("Before this run, node n2 was drained and uncordoned")


def test_pods_that_share_no_node_are_not_called_packed_but_a_stored_label_is_found(worst):
    found = worst(workload(replicas=2, **spread()), zones="ab")
    assert found.named("packed on node n1").label == "scheduled by preference on node n1"


def test_the_work_limit_is_a_gap(worst, monkeypatch):
    monkeypatch.setattr("wavetank.search.assumptions.placement_history.MAX_WORK", 0)
    (gap,) = worst(workload(replicas=2, **spread()), zones="ab").gaps
    assert "earlier rollouts and drains" in gap


@pytest.mark.slow
def test_a_zone_that_can_be_lost_gets_pods_on_its_last_node(worst):
    found = worst(workload(replicas=1), zones="aaab", faults=FrozenMap({"lose_zone": 1}))
    assert where(KUBE.start(found.placements[-1].config)) == {"n3": 1}


@pytest.mark.slow
@pytest.mark.parametrize(("zones", "is_tried"), [("abc", True), ("abcabc", False)])
def test_neighbours_take_the_last_room_of_a_replacement_if_they_can(worst, zones, is_tried):
    web, ledger = workload(replicas=2, cpu=800, **apart()), workload("ledger", 3, 1000)
    ledger["spec"]["template"]["spec"]["priorityClassName"] = "system-cluster-critical"
    found = worst(web, ledger, workload("idle", 4, 10), zones=zones)
    crowded = [each for each in found.placements if "Deployment ledger" in each.label]
    assert bool(crowded) == is_tried
    for state in (KUBE.start(each.config) for each in crowded):
        assert not pending_work(state)
        assert set(where(state, "idle")) == set(state.nodes) - set(where(state))


# Drawn placements.


@pytest.mark.slow
def test_draws_reach_every_legal_placement_and_no_other(worst):
    found = worst(workload("api", 2, 900, **apart(app="api")), workload("web", 2, 800, **spread()))
    moves, random, drawn = found.moves, Random(0), set()
    for _ in range(400):
        placement = found.named(label) if (label := draw_label(moves, random.randrange)) else None
        pods = [each for each in placement.config.running if each.kind == "Pod"] if label else []
        drawn.add(tuple(sorted((e.metadata.labels["app"], e.spec.node_name) for e in pods)))
    usual = tuple(sorted((name.split()[1], n) for name, e in moves.usual.items() for n in e))
    assert drawn - {()} | {usual} == set(all_layouts(found.config))
    assert draw_label(moves, lambda count: 0) == ""


def test_a_drawn_label_is_stored_started_and_shrunk(worst):
    found = worst(workload("api", 1), workload("web", 2))
    drawn = Assumptions(placement="moved to n3 (Deployment api); n2, n2 (Deployment web)")
    assert Assumptions.from_words(drawn.words()) == drawn
    state = KUBE.start(found.named(drawn.placement).config)
    assert not pending_work(state)
    assert (where(state, "api"), where(state)) == (Counter(n3=1), Counter(n2=2))
    assert [each.placement for each in drawn.simpler()] == [
        *("", "moved to n2, n2 (Deployment web)", "moved to n3 (Deployment api)")
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    "label", ["n1, n1 (Deployment web)", "n1, n9 (Deployment web)", "n1 (Deployment web)", "n1 (x)"]
)
def test_a_drawn_label_that_the_manifests_forbid_is_the_usual_placement(worst, label):
    assert worst(workload(replicas=2, **apart(HOST))).named(f"moved to {label}") is None


def test_a_drawn_placement_keeps_a_pod_with_the_one_that_it_requires(worst):
    found = worst(workload("web", 1), workload("cache", 1, **apart(kind="podAffinity")))
    assert found.named("moved to n2 (Deployment web)") is None
    random = Random(0)
    labels = {draw_label(found.moves, random.randrange) for _ in range(40)} - {""}
    assert labels == {
        f"moved to {node} (Deployment cache); {node} (Deployment web)" for node in ("n2", "n3")
    }
