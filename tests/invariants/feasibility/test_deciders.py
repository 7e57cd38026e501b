"""Each decider on a problem that those before it leave open; and the time limit."""

from itertools import count, product
from typing import Any

import numpy as np
import pytest
from attrs import evolve

from tests.invariants.feasibility.test_feasibility import (
    HOST,
    constrained_group,
    full_problem,
    group,
    node,
)
from wavetank.invariants.feasibility import (
    Feasible,
    Infeasible,
    PlacementProblem,
    PlacementStep,
    Undecided,
    check_node_loss,
    decide_feasibility,
)
from wavetank.invariants.feasibility.deadline import no_deadline
from wavetank.invariants.feasibility.deciders import chain, relaxation
from wavetank.invariants.feasibility.deciders.knapsack import best_pattern
from wavetank.invariants.feasibility.transforms import apply_steps
from wavetank.model.api.affinity import Affinity, PodAffinity, PodAffinityTerm
from wavetank.model.api.selectors import LabelSelector


def bin_packing_problem(nodes: int, cpu: int, *sizes: tuple[int, int]) -> PlacementProblem:
    groups = [group(f"g{size}", pods, size) for pods, size in sizes]
    return full_problem([node(f"n{i}", cpu, zone="ab"[i % 2]) for i in range(nodes)], groups)


def exactly_full_problem(times: int) -> PlacementProblem:
    """50 + 50, 40 + 30 + 30 and 36 + 32 + 32, so many times: no greed finds that."""
    sizes = ((2, 50), (1, 40), (1, 36), (2, 32), (2, 30))
    return bin_packing_problem(3 * times, 100, *((pods * times, size) for pods, size in sizes))


def use_only_deciders(monkeypatch: pytest.MonkeyPatch, *names: str) -> None:
    kept = {
        each.name: chain.DeciderStage(each.name, each.decide) for each in chain.DECIDER_CHAIN[::-1]
    }
    monkeypatch.setattr(chain, "DECIDER_CHAIN", tuple(kept[name] for name in names))


@pytest.mark.parametrize(
    ("sizes", "summary", "out"),
    [
        ([(203, 60)], "203 pods of Deployment g60, but capacity for 200", 3),
        ([(300, 50), (600, 10)], "cpu: 21 requested, 20 free", 20),
        (
            [(101, 60), (101, 51)],
            "202 pods requesting at least cpu 51m, but 200 slots of that size",
            2,
        ),
    ],
)
def test_counting_decider_summarizes_the_shortage(sizes: Any, summary: str, out: int) -> None:
    answer: Any = decide_feasibility(bin_packing_problem(200, 100, *sizes))
    assert (answer.by, answer.summary, answer.stay_out, answer.minimal) == (
        "counting",
        summary,
        out,
        True,
    )


@pytest.mark.parametrize("nodes", [59, 60])
def test_anti_affine_pods_need_separate_nodes(nodes: int) -> None:
    problem = bin_packing_problem(nodes, 100, (60, 34), (60, 35))
    one, other = problem.groups
    away = PodAffinity((PodAffinityTerm(LabelSelector(other.labels), HOST),))
    one = evolve(one, count=59, spec=evolve(one.spec, affinity=Affinity(None, None, away)))
    answer: Any = decide_feasibility(evolve(problem, groups=(one, evolve(other, count=59))))
    shortage = "requires 60 nodes, but the pods can use only 59"
    assert answer.by == "greedy" if nodes == 60 else shortage in answer.summary


@pytest.mark.slow
@pytest.mark.parametrize("for_z3", [0, 600])
def test_relaxation_detects_pods_that_fit_only_large_nodes(monkeypatch, for_z3: int) -> None:
    monkeypatch.setattr(relaxation, "MAX_Z3_ONLY_PAIRS", for_z3)
    nodes = [node(f"n{i}", 100 if i % 2 else 9) for i in range(40)]
    answer: Any = decide_feasibility(
        full_problem(nodes, [group("a", 21, 50), group("b", 100, 10), group("c", 1, 1)])
    )
    assert (answer.by, len(answer.reasons), answer.minimal) == ("relaxation", 3, True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "times"), [("patterns", 100), ("parts", 10), ("integers", 2), ("z3", 1)]
)
def test_exact_fit_packing_is_found(monkeypatch, name: str, times: int) -> None:
    use_only_deciders(monkeypatch, "greedy", name)
    answer = decide_feasibility(exactly_full_problem(times))
    assert isinstance(answer, Feasible)
    assert answer.by == name


def test_patterns_keep_a_spread_over_zones() -> None:
    problem = exactly_full_problem(20)
    spread = constrained_group("g50", 1, spread="zone").spec.topology_spread_constraints
    first, *others = problem.groups
    first = evolve(first, spec=evolve(first.spec, topology_spread_constraints=spread))
    answer: Any = decide_feasibility(evolve(problem, groups=(first, *others)))
    assert (type(answer), answer.by) == (Feasible, "patterns")


def test_infeasible_although_total_capacity_suffices() -> None:
    answer: Any = decide_feasibility(bin_packing_problem(100, 100, (60, 70), (90, 40)))
    assert (type(answer), answer.by, answer.minimal) == (Infeasible, "patterns", True)


@pytest.mark.slow
def test_pattern_pricing_finds_the_best_pattern() -> None:
    dice = np.random.default_rng(0)
    for _ in range(60):
        room, most = dice.integers(0, 20, 2), dice.integers(0, 4, 4)
        weights, prices = dice.integers(0, 8, (4, 2)), dice.integers(0, 30, 4)
        every = np.array(list(product(*(range(each + 1) for each in most))))
        every = every[(every @ weights <= room).all(axis=1)]
        best = best_pattern(room, most, weights, prices, dice.choice(every), no_deadline)
        assert best.tolist() in every.tolist()
        assert best @ prices == (every @ prices).max()


def test_undecided_reports_how_many_pods_fit(monkeypatch) -> None:
    use_only_deciders(monkeypatch, "greedy")
    answer = decide_feasibility(exactly_full_problem(10))
    assert isinstance(answer, Undecided)
    assert 60 <= answer.placed < 80


def test_undecided_subcheck_leaves_reasons_non_minimal(monkeypatch) -> None:
    use_only_deciders(monkeypatch, "counting")
    answer = decide_feasibility(bin_packing_problem(3, 100, (2, 60), (2, 70)))
    assert isinstance(answer, Infeasible)
    assert not answer.minimal


def test_a_wrong_placement_does_not_pass_the_checker(monkeypatch) -> None:
    crammed = chain.DeciderStage("a bug", lambda *_: [(0, np.array([0]), np.array([3]))])
    monkeypatch.setattr(chain, "DECIDER_CHAIN", (crammed,))
    with pytest.raises(AssertionError, match="n0 has insufficient cpu"):
        decide_feasibility(bin_packing_problem(2, 100, (3, 60)))


@pytest.mark.parametrize("looks", [0, 5, 20, 60, 150])
def test_timeout_stops_every_decider(looks: int) -> None:
    clock = count()
    answer = decide_feasibility(
        exactly_full_problem(30), left=lambda: 100.0 * (next(clock) < looks)
    )
    assert isinstance(answer, Undecided)
    assert next(clock) < looks + 20


def test_amounts_beyond_64_bits_are_exact() -> None:
    large = 2**70
    assert isinstance(
        decide_feasibility(bin_packing_problem(30, 2 * large, (30, large - 1), (30, large + 1))),
        Feasible,
    )
    assert isinstance(
        decide_feasibility(bin_packing_problem(30, 2 * large, (30, large), (30, large + 1))),
        Infeasible,
    )


def test_spare_capacity_decides_all_node_losses_at_once() -> None:
    problem = bin_packing_problem(200, 100, (200, 30))
    running = apply_steps(
        problem, [PlacementStep(problem.groups[0], room.name) for room in problem.nodes]
    )
    outcome: Any = check_node_loss(running, 5)
    assert (outcome.answer.by, outcome.cases) == ("spare places", 2_535_650_040)
    assert isinstance(check_node_loss(running, 133).answer, Feasible)
    assert isinstance(check_node_loss(running, 134).answer, Infeasible)


def test_greedy_places_pod_affinity_chains_first(monkeypatch) -> None:
    use_only_deciders(monkeypatch, "greedy")
    problem = bin_packing_problem(30, 100, (30, 1), (30, 2), (20, 60), (60, 20))
    first, second, third, others = problem.groups

    def follows(pods: Any, leader: Any) -> Any:
        near = PodAffinity((PodAffinityTerm(LabelSelector(leader.labels), "zone"),))
        return evolve(pods, spec=evolve(pods.spec, affinity=Affinity(None, near)))

    groups = (first, follows(second, first), follows(third, second), others)
    assert isinstance(decide_feasibility(evolve(problem, groups=groups)), Feasible)
