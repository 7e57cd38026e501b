"""Every answer against the model's scheduler, tried in every order: in both directions.

``FEASIBILITY_CASES=50 pytest`` tries fifty times as many clusters.
"""

import os
from collections.abc import Iterator
from itertools import combinations
from typing import Any

import attrs
import pytest

from tests.clock import HANG_SECONDS
from tests.invariants.feasibility.clusters import (
    FILTERS,
    ZONE,
    bindings,
    but,
    can_be_placed,
    cluster,
    on,
    pods,
    problem,
    reachable,
)
from wavetank.checks.placing.confirm import confirm_placement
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
from wavetank.model.scheduler.profile import CURRENT
from wavetank.model.scheduler.snapshot import snapshot_of_objects

TIMES = int(os.environ.get("FEASIBILITY_CASES", "1"))
APP_A = LabelSelector(FrozenMap({"app": "a"}))


def agrees(answer: Any, truth: bool, seed: int) -> bool:
    assert isinstance(answer, Feasible if truth else Infeasible), f"seed {seed}: {answer}"
    return truth


@pytest.mark.parametrize("name", [*FILTERS, "mixed"])
def test_each_filter_means_the_same_to_z3_to_each_decider_and_to_the_checker(name: str) -> None:
    seen = set()
    for seed in range(12 * TIMES):
        objects = cluster(seed, () if name == "mixed" else (name,))
        truth, asked = can_be_placed(objects), problem(objects)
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
            pod = next(p for p in pods(objects, "") if p.metadata.labels == group.labels)
            ours = [bool(placing.objection(group, info.name)) for info in snapshot.nodes]
            assert ours == [bool(CURRENT.refuses(pod, i, snapshot)) for i in snapshot.nodes], seed
        seen.add(truth)
    assert seen == {True, False}


@pytest.mark.slow
def test_a_placement_passes_the_scheduler_and_no_reason_can_be_left_out() -> None:
    for seed in range(100, 100 + 25 * TIMES):
        objects = cluster(seed, waiting=5)
        asked = problem(objects)
        answer: Any = decide_feasibility(asked)
        if agrees(answer, can_be_placed(objects), seed):
            assert confirm_placement(asked, answer.steps, no_deadline) == len(answer.steps)
            continue
        assert answer.minimal
        assert answer.stay_out <= min(len(pods(each, "")) for each in reachable(objects)), seed
        filters = FilterConstraints(asked, no_deadline)
        for without in (None, *answer.reasons):
            rest = set(answer.reasons) - {without}
            wanted = [g for g, group in filters.groups.items() if format_demand(group) in rest]
            found = solve_exactly(
                ProblemInstance(filters, wanted, rest, no_deadline), start_deadline(HANG_SECONDS)
            )
            assert isinstance(found, Refutation) == (without is None), (seed, without)


def emptied(objects: list[Any], *names: str) -> list[Any]:
    gone = pods(objects, *names)
    return [*but(objects, *gone), *(on(pod, "") for pod in gone if not is_deleting(pod))]


@pytest.mark.parametrize("lose", [1, 2, ZONE])
def test_losses(lose: Any) -> None:
    seen = set()
    for seed in range(12 * TIMES):
        objects = cluster(seed, waiting=seed % 3)
        nodes = [obj for obj in objects if obj.kind == "Node"]
        zones = ([n for n in nodes if n.metadata.labels.get(ZONE) == zone] for zone in "ab")
        truths = {
            names: can_be_placed(emptied(but(objects, *lost), *names))
            for lost in (zones if lose == ZONE else combinations(nodes, lose))
            if (names := frozenset(node.metadata.name for node in lost))
        }
        outcome = check_node_loss(problem(objects), lose)
        seen.add(holds := agrees(outcome.answer, all(truths.values()), seed))
        assert outcome.cases == len(truths) if holds else not truths[frozenset(outcome.nodes)]
    assert seen == {True, False}


def test_the_short_cuts_through_losses_pass_over_no_case_that_fails() -> None:
    for seed in range(8 * TIMES):
        asked, lose = problem(cluster(seed, waiting=seed % 3, more=5)), 1 + seed % 2
        losses = combinations((room.name for room in asked.nodes), lose)
        each = (decide_feasibility(without_nodes(asked, names), explain=False) for names in losses)
        agrees(
            check_node_loss(asked, lose).answer, all(isinstance(a, Feasible) for a in each), seed
        )


def test_drains_with_a_budget_of_one() -> None:
    seen = set()
    for seed in range(20 * TIMES):
        first, *rest = (obj for obj in cluster(seed, waiting=0) if not is_deleting(obj))
        objects = [cordon_nodes(problem([first]), ["n0"]).nodes[0].node, *rest]
        old = {pod.metadata.name for pod in pods(objects, "n0")}

        def after(now: list[Any], old: set[str] = old) -> Iterator[list[Any]]:
            yield from bindings(now)
            is_used = any(pod.metadata.namespace == "default" for pod in pods(now, ""))
            for pod in pods(now, "n0"):
                meta = pod.metadata
                if meta.name in old and not (is_used and meta.namespace == "default"):
                    new = evolve(on(pod, ""), metadata=evolve(meta, name=f"{meta.name}-again"))
                    yield [*but(now, pod), new]

        truth = can_be_placed(emptied(objects, "n0")) and any(
            not pods(each, "") and old.isdisjoint(obj.metadata.name for obj in each)
            for each in reachable(objects, after)
        )
        asked = problem([first, *rest])
        answer: Any = check_drain(
            asked, ["n0"], [DisruptionBudget("b", "default", LabelSelector(), 1)]
        ).answer
        seen.add(agrees(answer, truth, seed))
        confirm_placement(cordon_nodes(asked, ["n0"]), answer.steps if truth else (), no_deadline)
    assert seen == {True, False}


def rolls_out(objects: list[Any], new: Any, rollout: Rollout) -> bool:
    def of(now: list[Any], prefix: str) -> list[Any]:
        return [o for o in now if o.kind == "Pod" and o.metadata.name.startswith(prefix)]

    def after(now: list[Any]) -> Iterator[list[Any]]:
        olds, news = of(now, "a"), len(of(now, "new"))
        if pods(now, ""):
            yield from bindings(now)
            return
        if news < replicas and len(olds) + news < replicas + rollout.max_surge:
            yield [*now, evolve(new, metadata=evolve(new.metadata, name=f"new{news}"))]
        if len(olds) + news > replicas - rollout.max_unavailable:
            yield from (but(now, old) for old in olds)

    replicas = rollout.new.count
    ends = (each for each in reachable(objects, after) if not pods(each, "") and not of(each, "a"))
    return any(len(of(each, "new")) == replicas for each in ends)


@pytest.mark.parametrize(("surge", "unavailable"), [(1, 0), (0, 1)])
def test_rollouts_to_another_template(surge: int, unavailable: int) -> None:
    seen = set()
    for seed in range(12 * TIMES):
        objects = [obj for obj in cluster(seed, waiting=1) if not is_deleting(obj)]
        every = [obj for obj in objects if obj.kind == "Pod"]
        new = on(evolve(every[0], spec=every[-(seed % 2)].spec), "")
        (group,) = problem([*but(objects, every[0]), new]).groups
        replicas = sum(pod.metadata.labels["app"] == "a" for pod in every)
        group = attrs.evolve(group, name="new", count=replicas)
        rollout, asked = Rollout("a", APP_A, group, surge, unavailable), problem(objects)
        answer: Any = check_rollouts(asked, [rollout]).answer
        seen.add(truth := agrees(answer, rolls_out(objects, new, rollout), seed))
        confirm_placement(asked, answer.steps if truth else (), no_deadline)
    assert seen == {True, False}


def preemptions(now: list[Any]) -> Iterator[list[Any]]:
    """Of the highest priority that can come at all, each pod on each node, its victims gone."""

    def fits(pod: Any, name: str, gone: list[Any]) -> bool:
        snapshot = snapshot_of_objects(but(now, *gone))
        return not CURRENT.refuses(pod, next(i for i in snapshot.nodes if i.name == name), snapshot)

    level = 0
    for pod in sorted(pods(now, ""), key=lambda pod: -pod.spec.priority):
        for name in (obj.metadata.name for obj in now if obj.kind == "Node"):
            ran = (each for each in pods(now, name) if not each.status.reason)
            lower = [each for each in ran if each.spec.priority < pod.spec.priority]
            gone = [] if fits(pod, name, []) else lower
            if pod.spec.priority >= level and fits(pod, name, gone):
                level = pod.spec.priority
                for each in sorted(gone, key=lambda each: -each.spec.priority):
                    gone = but(gone, each) if fits(pod, name, but(gone, each)) else gone
                came = evolve(on(pod, name), status=evolve(pod.status, reason="came"))
                yield [*but(now, pod, *gone), came]


def test_preemption() -> None:
    seen = set()
    for seed in range(25 * TIMES):
        objects = cluster(seed, ("resources", FILTERS[seed % len(FILTERS)]), waiting=3)
        objects = [obj for obj in objects if not is_deleting(obj)]
        as_it_is, asked = can_be_placed(objects), problem(objects)
        truth = as_it_is or any(not pods(each, "") for each in reachable(objects, preemptions))
        answer: Any = check_with_preemption(asked).answer
        if agrees(answer, truth, seed):
            confirm_placement(asked, answer.steps, no_deadline)
            assert as_it_is == all(step.count > 0 for step in answer.steps)
        seen.add((as_it_is, truth))
    assert len(seen) == 3


def test_losses_with_preemption() -> None:
    for seed in range(8 * TIMES):
        objects = [o for o in cluster(seed, ("resources",), waiting=1) if not is_deleting(o)]
        nodes = [obj for obj in objects if obj.kind == "Node"]
        truth = all(
            can_be_placed(rest) or any(not pods(each, "") for each in reachable(rest, preemptions))
            for rest in (emptied(but(objects, node), node.metadata.name) for node in nodes)
        )
        agrees(check_node_loss(problem(objects), 1, preempt=True).answer, truth, seed)
