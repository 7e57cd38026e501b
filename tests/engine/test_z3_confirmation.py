"""z3 confirms the answers of ``place``, gives up honestly, and never accepts a wrong one."""

import pytest
from attrs import evolve

from tests.engine.test_place_state import LOSE_ONE, converged_cluster, with_one_pod_per_node
from tests.invariants.feasibility.clusters import placement_problem, random_cluster
from tests.invariants.feasibility.test_deciders import exactly_full_problem
from tests.stateful.apps import BUDGET, deployment, node, with_resources
from wavetank import Question, Z3Disagreement, place
from wavetank.invariants.feasibility import Feasible, Infeasible, decide_feasibility, node_loss
from wavetank.invariants.feasibility.deadline import WorkLimit, no_deadline
from wavetank.invariants.feasibility.deciders import chain, exact
from wavetank.invariants.feasibility.deciders.encoding import Z3Solver
from wavetank.invariants.feasibility.deciders.instance import Refutation
from wavetank.invariants.feasibility.z3_checks import check_with_z3

ZONED_NODES = [node(f"n{i}", f"topology.kubernetes.io/zone: z{i}") for i in (1, 2, 3)]


@pytest.fixture
def ask(tmp_path):
    """``ask(replicas, question)``: the report on three nodes, each with room for two pods."""

    def report(replicas, question=None, *documents, confirm=True):
        web = with_resources(deployment(replicas=replicas), 'requests: {cpu: "1"}')
        (tmp_path / "app.yaml").write_text("---".join((web, *ZONED_NODES, *documents)))
        return place(tmp_path / "app.yaml", question, confirm_with_z3=confirm)

    return report


@pytest.fixture
def z3_calls(monkeypatch):
    """The list gets an entry for each problem that z3 solves."""
    calls, holds = [], exact.Z3Encoding.holds

    def counted(solver, *arguments):
        calls.append(solver)
        return holds(solver, *arguments)

    monkeypatch.setattr(exact.Z3Encoding, "holds", counted)
    return calls


def test_z3_is_called_only_on_request(ask, z3_calls):
    assert (ask(4, confirm=False).z3, len(z3_calls)) == ("not asked", 0)
    assert (ask(4).z3, len(z3_calls)) == ("confirmed", 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replicas", "question", "verdict"),
    [
        (0, Question(), "feasible"),
        (6, Question(), "feasible"),
        (7, Question(), "infeasible"),
        (4, Question(lose=1), "feasible"),
        (5, Question(lose=1), "infeasible"),
        (1, Question(lose=3), "infeasible"),
        (4, Question(lose="zone", not_ready=True), "feasible"),
        (4, Question(lose=1, preempt=True), "feasible"),
        (7, Question(preempt=True), "infeasible"),
        (4, Question(drain="n1"), "feasible"),
        (5, Question(drain="n1"), "infeasible"),
        (7, Question(rollout="web"), "infeasible"),
    ],
)
def test_answers_are_confirmed(ask, replicas, question, verdict):
    report = ask(replicas, question)
    assert (report.verdict, report.z3) == (verdict, "confirmed")


def test_z3_solves_each_distinct_loss(ask, z3_calls):
    large = node("n4").replace('cpu: "2"', 'cpu: "4"')
    assert ask(1, LOSE_ONE, large).z3 == "confirmed"
    assert len(z3_calls) == 2


def test_the_cache_of_a_state_keeps_confirmed_answers_apart():
    for state in (converged_cluster(), with_one_pod_per_node(converged_cluster())):
        assert place(state, LOSE_ONE).z3 == "not asked"
        assert place(state, LOSE_ONE, confirm_with_z3=True).z3 == "confirmed"


@pytest.mark.parametrize("documents", [(), (deployment("api"),)], ids=["one", "several"])
def test_an_order_of_steps_is_not_confirmed(ask, documents):
    report = ask(2, Question(rollout="all"), *documents)
    assert (report.verdict, report.z3) == ("feasible", "unconfirmed")


def test_a_drain_under_a_budget_is_not_confirmed(tank_simulation, tmp_path):
    (tmp_path / "app.yaml").write_text("---".join((deployment(replicas=3), BUDGET)))
    state = tank_simulation(str(tmp_path / "app.yaml")).state
    drained = Question(drain=state.pods_of("web")[0].spec.node_name)
    report = place(state, drained, confirm_with_z3=True)
    assert (report.verdict, report.z3) == ("feasible", "unconfirmed")


@pytest.mark.parametrize("question", [Question(), LOSE_ONE])
def test_a_problem_too_large_for_z3_keeps_its_verdict(ask, monkeypatch, question):
    monkeypatch.setattr(exact, "MAX_Z3_PAIRS", 1)
    report = ask(4, question)
    assert (report.verdict, report.z3) == ("feasible", "unconfirmed")


def test_z3_out_of_time_is_unconfirmed():
    answer = Feasible(by="patterns", problem=exactly_full_problem(20))
    assert check_with_z3(answer, WorkLimit(0.05)) == "unconfirmed"


def test_an_answer_of_z3_is_not_solved_twice(ask, monkeypatch, z3_calls):
    monkeypatch.setattr(chain, "DECIDER_CHAIN", (chain.DeciderStage("z3", exact.solve_exactly),))
    assert ask(7, confirm=False).z3 == "decided"
    without_confirmation = len(z3_calls)
    assert ask(7).z3 == "decided"
    assert len(z3_calls) == 2 * without_confirmation


def test_a_wrong_refutation_raises(ask, monkeypatch):
    wrong = chain.DeciderStage("counting", lambda instance, left: Refutation({0: 1}))
    monkeypatch.setattr("wavetank.invariants.feasibility.solve.MAX_FIRST_FIT_SIZE", 0)
    monkeypatch.setattr(chain, "DECIDER_CHAIN", (wrong,))
    monkeypatch.setattr(chain, "_minimize_unsat_core", lambda filters, core, left: (core, False))
    assert ask(4, confirm=False).verdict == "infeasible"
    message = "z3 finds a placement of 4 pods on 3 nodes, but the method 'counting' gave"
    with pytest.raises(Z3Disagreement, match=message):
        ask(4)


def test_a_wrong_shortcut_for_node_loss_raises(ask, monkeypatch):
    monkeypatch.setattr(node_loss._FirstFitRepair, "works", lambda self, names: True)
    assert ask(5, LOSE_ONE, confirm=False).verdict == "feasible"
    with pytest.raises(Z3Disagreement, match="z3 finds no placement of 5 pods on 2 nodes"):
        ask(5, LOSE_ONE)


@pytest.mark.costly
def test_random_answers_are_confirmed_and_their_opposites_are_not():
    kinds = set()
    for seed in range(60):
        problem = placement_problem(random_cluster(seed))
        answer = evolve(decide_feasibility(problem), by="a cheaper method")
        assert check_with_z3(answer, no_deadline) == "confirmed", seed
        kinds.add(type(answer))
        opposite = Infeasible(()) if isinstance(answer, Feasible) else Feasible()
        with pytest.raises(Z3Disagreement):
            check_with_z3(evolve(opposite, problem=problem), no_deadline)
    assert kinds == {Feasible, Infeasible}


def test_solvers_share_no_context_so_that_threads_can_use_them():
    first, second = (Z3Solver({(0, 0): 1}, "Int") for _ in range(2))
    assert first.solver.ctx is not second.solver.ctx
    assert first.holds(no_deadline, first.declare("switch", "Bool"))
