"""Every answer against the model's scheduler, tried in every order: in both directions.

``FEASIBILITY_CASES=50 pytest`` tries fifty times as many clusters.
"""

import os
from collections.abc import Iterator
from itertools import combinations
from typing import Any

import attrs
import pytest

from tests.invariants.feasibility.clusters import (
    FILTERS,
    ZONE,
    can_be_placed,
    clusters_after_binding,
    placement_problem,
    pods_on,
    random_cluster,
    reachable_clusters,
    with_node_name,
    without_objects,
)
from tests.support.clock import HANG_SECONDS
from wavetank.engine.placing.confirm import confirm_placement
from wavetank.invariants.feasibility import (
    DisruptionBudget,
    Feasible,
    Infeasible,
    PlacementStep,
    Rollout,
    check_drain,
    check_node_loss,
    check_rollouts,
    check_with_preemption,
    decide_feasibility,
)
from wavetank.invariants.feasibility.deadline import no_deadline, start_deadline
from wavetank.invariants.feasibility.deciders.chain import decode_plan
from wavetank.invariants.feasibility.deciders.counting import refute_by_counting
from wavetank.invariants.feasibility.deciders.exact import solve_exactly
from wavetank.invariants.feasibility.deciders.filters import FilterConstraints
from wavetank.invariants.feasibility.deciders.greedy import place_greedily
from wavetank.invariants.feasibility.deciders.instance import ProblemInstance, Refutation
from wavetank.invariants.feasibility.deciders.integer_program import solve_integer_program
from wavetank.invariants.feasibility.deciders.relaxation import refute_by_relaxation
from wavetank.invariants.feasibility.deciders.repacking import repack_all_nodes
from wavetank.invariants.feasibility.messages import format_demand
from wavetank.invariants.feasibility.placement_checker import PlacementChecker
from wavetank.invariants.feasibility.transforms import cordon_nodes, without_nodes
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.profile import DEFAULT_PROFILE
from wavetank.model.scheduler.snapshot import snapshot_of_objects

TIMES = int(os.environ.get("FEASIBILITY_CASES", "1"))
APP_A = LabelSelector(FrozenMap({"app": "a"}))


def assert_verdict_matches(answer: Any, truth: bool, seed: int) -> bool:
    assert isinstance(answer, Feasible if truth else Infeasible), f"seed {seed}: {answer}"
    return truth


@pytest.mark.costly
@pytest.mark.parametrize("name", [*FILTERS, "mixed"])
def test_z3_deciders_and_checker_agree_on_each_filter(name: str) -> None:
    seen = set()
    for seed in range(12 * TIMES):
        objects = random_cluster(seed, () if name == "mixed" else (name,))
        truth, asked = can_be_placed(objects), placement_problem(objects)
        filters = FilterConstraints(asked, no_deadline)
        instance = ProblemInstance(filters, filters.groups, filters.reasons, no_deadline)
        for decider in (
            refute_by_counting,
            place_greedily,
            refute_by_relaxation,
            repack_all_nodes,
            solve_exactly,
        ):
            found = decider(instance, start_deadline(HANG_SECONDS))
            if found is not None or decider is solve_exactly:
                assert isinstance(found, list if truth else Refutation), (seed, decider.__name__)
        instance.best = []
        if (
            truth
            and seed % 3 == 0
            and (plan := solve_integer_program(instance, start_deadline(HANG_SECONDS)))
        ):
            steps = [
                PlacementStep(asked.groups[g], *where) for g, *where in decode_plan(instance, plan)
            ]
            assert PlacementChecker(asked).take(steps) is None, seed
        placing, snapshot = PlacementChecker(asked), snapshot_of_objects(objects)
        for group in asked.groups:
            pod = next(p for p in pods_on(objects, "") if p.metadata.labels == group.labels)
            ours = [bool(placing.objection(group, info.name)) for info in snapshot.nodes]
            assert ours == [
                bool(DEFAULT_PROFILE.refuses(pod, i, snapshot)) for i in snapshot.nodes
            ], seed
        seen.add(truth)
    assert seen == {True, False}


@pytest.mark.costly
def test_placement_passes_the_scheduler_and_reasons_are_minimal() -> None:
    for seed in range(100, 100 + 25 * TIMES):
        objects = random_cluster(seed, waiting=5)
        asked = placement_problem(objects)
        answer: Any = decide_feasibility(asked)
        if assert_verdict_matches(answer, can_be_placed(objects), seed):
            assert confirm_placement(asked, answer.steps, no_deadline) == len(answer.steps)
            continue
        assert answer.minimal
        assert answer.stay_out <= min(
            len(pods_on(each, "")) for each in reachable_clusters(objects)
        ), seed
        filters = FilterConstraints(asked, no_deadline)
        for without in (None, *answer.reasons):
            rest = set(answer.reasons) - {without}
            wanted = [g for g, group in filters.groups.items() if format_demand(group) in rest]
            found = solve_exactly(
                ProblemInstance(filters, wanted, rest, no_deadline), start_deadline(HANG_SECONDS)
            )
            assert isinstance(found, Refutation) == (without is None), (seed, without)


def with_nodes_emptied(objects: list[Any], *names: str) -> list[Any]:
    gone = pods_on(objects, *names)
    return [
        *without_objects(objects, *gone),
        *(with_node_name(pod, "") for pod in gone if not is_deleting(pod)),
    ]


@pytest.mark.parametrize("lose", [1, 2, ZONE])
def test_node_loss_matches_brute_force(lose: Any) -> None:
    seen = set()
    for seed in range(12 * TIMES):
        objects = random_cluster(seed, waiting=seed % 3)
        nodes = [obj for obj in objects if obj.kind == "Node"]
        zones = ([n for n in nodes if n.metadata.labels.get(ZONE) == zone] for zone in "ab")
        truths = {
            names: can_be_placed(with_nodes_emptied(without_objects(objects, *lost), *names))
            for lost in (zones if lose == ZONE else combinations(nodes, lose))
            if (names := frozenset(node.metadata.name for node in lost))
        }
        outcome = check_node_loss(placement_problem(objects), lose)
        seen.add(holds := assert_verdict_matches(outcome.answer, all(truths.values()), seed))
        assert outcome.cases == len(truths) if holds else not truths[frozenset(outcome.nodes)]
    assert seen == {True, False}


def test_node_loss_shortcuts_skip_no_failing_case() -> None:
    for seed in range(8 * TIMES):
        asked, lose = (
            placement_problem(random_cluster(seed, waiting=seed % 3, more=5)),
            1 + seed % 2,
        )
        losses = combinations((room.name for room in asked.nodes), lose)
        each = (decide_feasibility(without_nodes(asked, names), explain=False) for names in losses)
        assert_verdict_matches(
            check_node_loss(asked, lose).answer, all(isinstance(a, Feasible) for a in each), seed
        )


def test_drain_with_a_pdb_matches_brute_force() -> None:
    seen = set()
    for seed in range(20 * TIMES):
        first, *rest = (obj for obj in random_cluster(seed, waiting=0) if not is_deleting(obj))
        objects = [cordon_nodes(placement_problem([first]), ["n0"]).nodes[0].node, *rest]
        old = {pod.metadata.name for pod in pods_on(objects, "n0")}

        def after(now: list[Any], old: set[str] = old) -> Iterator[list[Any]]:
            yield from clusters_after_binding(now)
            is_used = any(pod.metadata.namespace == "default" for pod in pods_on(now, ""))
            for pod in pods_on(now, "n0"):
                meta = pod.metadata
                if meta.name in old and not (is_used and meta.namespace == "default"):
                    new = evolve(
                        with_node_name(pod, ""), metadata=evolve(meta, name=f"{meta.name}-again")
                    )
                    yield [*without_objects(now, pod), new]

        truth = can_be_placed(with_nodes_emptied(objects, "n0")) and any(
            not pods_on(each, "") and old.isdisjoint(obj.metadata.name for obj in each)
            for each in reachable_clusters(objects, after)
        )
        asked = placement_problem([first, *rest])
        answer: Any = check_drain(
            asked, ["n0"], [DisruptionBudget("b", "default", LabelSelector(), 1)]
        ).answer
        seen.add(assert_verdict_matches(answer, truth, seed))
        confirm_placement(cordon_nodes(asked, ["n0"]), answer.steps if truth else (), no_deadline)
    assert seen == {True, False}


def can_roll_out(objects: list[Any], new: Any, rollout: Rollout) -> bool:
    def of(now: list[Any], prefix: str) -> list[Any]:
        return [o for o in now if o.kind == "Pod" and o.metadata.name.startswith(prefix)]

    def after(now: list[Any]) -> Iterator[list[Any]]:
        olds, news = of(now, "a"), len(of(now, "new"))
        if pods_on(now, ""):
            yield from clusters_after_binding(now)
            return
        if news < replicas and len(olds) + news < replicas + rollout.max_surge:
            yield [*now, evolve(new, metadata=evolve(new.metadata, name=f"new{news}"))]
        if len(olds) + news > replicas - rollout.max_unavailable:
            yield from (without_objects(now, old) for old in olds)

    replicas = rollout.new.count
    ends = (
        each
        for each in reachable_clusters(objects, after)
        if not pods_on(each, "") and not of(each, "a")
    )
    return any(len(of(each, "new")) == replicas for each in ends)


@pytest.mark.parametrize(("surge", "unavailable"), [(1, 0), (0, 1)])
def test_rollout_matches_brute_force(surge: int, unavailable: int) -> None:
    seen = set()
    for seed in range(12 * TIMES):
        objects = [obj for obj in random_cluster(seed, waiting=1) if not is_deleting(obj)]
        every = [obj for obj in objects if obj.kind == "Pod"]
        new = with_node_name(evolve(every[0], spec=every[-(seed % 2)].spec), "")
        (group,) = placement_problem([*without_objects(objects, every[0]), new]).groups
        replicas = sum(pod.metadata.labels["app"] == "a" for pod in every)
        group = attrs.evolve(group, name="new", count=replicas)
        rollout, asked = Rollout("a", APP_A, group, surge, unavailable), placement_problem(objects)
        answer: Any = check_rollouts(asked, [rollout]).answer
        seen.add(truth := assert_verdict_matches(answer, can_roll_out(objects, new, rollout), seed))
        confirm_placement(asked, answer.steps if truth else (), no_deadline)
    assert seen == {True, False}


def clusters_after_preemption(now: list[Any]) -> Iterator[list[Any]]:
    """Of the highest priority that can come at all, each pod on each node, its victims gone."""

    def fits(pod: Any, name: str, gone: list[Any]) -> bool:
        snapshot = snapshot_of_objects(without_objects(now, *gone))
        return not DEFAULT_PROFILE.refuses(
            pod, next(i for i in snapshot.nodes if i.name == name), snapshot
        )

    level = 0
    for pod in sorted(pods_on(now, ""), key=lambda pod: -pod.spec.priority):
        for name in (obj.metadata.name for obj in now if obj.kind == "Node"):
            ran = (each for each in pods_on(now, name) if not each.status.reason)
            lower = [each for each in ran if each.spec.priority < pod.spec.priority]
            gone = [] if fits(pod, name, []) else lower
            if pod.spec.priority >= level and fits(pod, name, gone):
                level = pod.spec.priority
                for each in sorted(gone, key=lambda each: -each.spec.priority):
                    gone = (
                        without_objects(gone, each)
                        if fits(pod, name, without_objects(gone, each))
                        else gone
                    )
                came = evolve(with_node_name(pod, name), status=evolve(pod.status, reason="came"))
                yield [*without_objects(now, pod, *gone), came]


@pytest.mark.slow
def test_preemption_matches_brute_force() -> None:
    seen = set()
    for seed in range(25 * TIMES):
        objects = random_cluster(seed, ("resources", FILTERS[seed % len(FILTERS)]), waiting=3)
        objects = [obj for obj in objects if not is_deleting(obj)]
        as_it_is, asked = can_be_placed(objects), placement_problem(objects)
        truth = as_it_is or any(
            not pods_on(each, "") for each in reachable_clusters(objects, clusters_after_preemption)
        )
        answer: Any = check_with_preemption(asked).answer
        if assert_verdict_matches(answer, truth, seed):
            confirm_placement(asked, answer.steps, no_deadline)
            assert as_it_is == all(step.count > 0 for step in answer.steps)
        seen.add((as_it_is, truth))
    assert len(seen) == 3


def test_node_loss_with_preemption_matches_brute_force() -> None:
    for seed in range(8 * TIMES):
        objects = [o for o in random_cluster(seed, ("resources",), waiting=1) if not is_deleting(o)]
        nodes = [obj for obj in objects if obj.kind == "Node"]
        truth = all(
            can_be_placed(rest)
            or any(
                not pods_on(each, "")
                for each in reachable_clusters(rest, clusters_after_preemption)
            )
            for rest in (
                with_nodes_emptied(without_objects(objects, node), node.metadata.name)
                for node in nodes
            )
        )
        assert_verdict_matches(
            check_node_loss(placement_problem(objects), 1, preempt=True).answer, truth, seed
        )
