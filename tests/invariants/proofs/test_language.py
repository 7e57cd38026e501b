"""The prover rejects vacuous and malformed proofs, and the interpreter agrees with z3."""

import json
import re

import pytest

from tests.support.paths import ROOT
from wavetank import BOOL, INT, BadInput, Execution, Proof, Sort, forall, prove
from wavetank.cli import main
from wavetank.invariants.proofs import PROVED_PARTS
from wavetank.invariants.proofs.language.interpreter import NotAStep


def counter_proof(limit=3, steps=("add",)):
    proof = Proof("counter", "The count stays at most 3")
    proof.variable("count", INT)

    @proof.initially()
    def starts_at_zero(s):
        return s.count == 0

    @proof.action()
    def add(s):
        s.require("there is room", s.count < limit)
        s.count += 1

    @proof.invariant()
    def is_small(s):
        return s.count <= 3

    @proof.example
    def example():
        run = Execution.start(proof)
        for step in steps:
            run.take(step)
        return run

    return proof


def test_a_counterexample_shows_the_state_and_the_step():
    assert prove(counter_proof()).verdict == "proved"
    result = prove(counter_proof(limit=4))
    assert (result.verdict, result.reason) == ("refuted", "it is false that add preserves is_small")
    assert result.counterexample == (
        *("state:", "  count = 3"),
        *("step: add()", "changes:", "  count = 4"),
    )


def test_an_invariant_must_hold_initially():
    proof = counter_proof()
    proof.initial.clear()
    assert prove(proof).reason == "it is false that is_small holds initially"


def test_an_action_that_cannot_be_taken_is_not_proved():
    result = prove(counter_proof(limit=0))
    assert result.verdict == "unknown"
    assert "add() requires that there is room" in result.reason
    assert "never takes add" in prove(counter_proof(steps=())).reason


def test_contradictory_axioms_are_not_proved():
    proof = counter_proof(limit=4)

    @proof.axiom(Sort("Thing"))
    def nothing_equals_itself(s, thing):
        return thing != thing

    result = prove(proof)
    assert result.verdict == "unknown"
    assert "vacuous" in result.reason


def test_a_bug_that_changes_nothing_is_reported():
    proof = counter_proof()
    proof.bug("X1", "it does not count", "add", "count")
    assert prove(proof).reason == "the bug X1 does not refute it"


@pytest.mark.parametrize(
    ("goal", "rank", "reason"),
    [
        (3, lambda s: 3 - s.count, ""),
        (3, lambda s: 2 - s.count, "the rank is not negative"),
        (3, lambda s: 0 * s.count, "add lowers the rank"),
        (4, lambda s: 3 - s.count, "a fair action is enabled until the goal"),
    ],
)
def test_progress_needs_a_rank_and_an_enabled_action(goal, rank, reason):
    proof = counter_proof()
    proof.progress(lambda s: s.count == goal, rank, fair=["add"])
    assert prove(proof).reason.removeprefix("it is false that ") == reason


def test_an_axiom_cannot_assume_the_invariant():
    proof = counter_proof(limit=4)

    @proof.axiom()
    def stays_low(s):
        return s.count < 3

    with pytest.raises(BadInput, match="axiom stays_low reads the variable count"):
        prove(proof)


def test_a_mistake_is_reported_at_its_line():
    proof = counter_proof()

    @proof.action()
    def reset(s):
        s.cuont = 0

    with pytest.raises(BadInput, match=r"test_language.py:\d+: .*no variable 'cuont'"):
        prove(proof)


def test_assignments_take_effect_in_order_for_z3_and_for_the_interpreter():
    proof, level = Proof("order", ""), Sort("Level", ordered=True)
    proof.variable("marked", level, BOOL)
    proof.variable("copied", level, BOOL)

    @proof.action(level)
    def mark(s, top):
        s.require("it is not the lowest", top > level.zero)
        s.marked = lambda each: each <= top
        s.marked[top] = False
        s.copied = s.marked
        s.ensure("it is below", forall([level], lambda each: s.copied(each) == (each < top)))

    @proof.example
    def example():
        run = Execution.start(proof)
        run.take("mark", 2)
        return run

    assert prove(proof).verdict == "proved"
    assert example()["copied"] == {(0,), (1,)}
    with pytest.raises(NotAStep, match=r"mark\(0\) requires that it is not the lowest"):
        example().take("mark", 0)


@pytest.mark.costly
def test_the_command_prints_verdicts_and_returns_their_exit_codes(capsys):
    assert main(["prove", "replicas", "--format=json"]) == 0
    (entry,) = json.loads(capsys.readouterr().out)["proofs"]
    assert (entry["name"], entry["verdict"], entry["bugs"]) == ("replicas", "proved", ["B1"])
    assert main(["prove", "--defect", "F1"]) == 1
    assert "step: publish(" in capsys.readouterr().out
    assert main(["prove", "membership", "--timeout", "0.001"]) == 3
    assert "membership: unknown" in capsys.readouterr().out
    assert main(["prove", "rft"]) == 2
    assert "did you mean 'raft'" in capsys.readouterr().err


def test_proved_invariants_are_marked(capsys):
    assert main(["invariants", "--model", "raft"]) == 0
    marks = dict(re.findall(r"(\w+) +(?:\[\w+\] )?\[proved(.*?)\]", capsys.readouterr().out))
    assert set(marks) == {name for name, part in PROVED_PARTS.items() if part.proof == "raft"}
    assert all("abstract raft: fixed membership" in mark for mark in marks.values())
    assert "not order, gaps" in marks["state_machine_safety"]


@pytest.mark.slow
def test_invariant_details_show_which_part_is_proved(capsys):
    name = next(name for name, part in PROVED_PARTS.items() if part.proof == "evictions")
    assert main(["invariants", name]) == 0
    assert "abstract system `evictions` (no timeout" in " ".join(capsys.readouterr().out.split())
    assert main(["invariants", name, "--format=json"]) == 0
    (entry,) = json.loads(capsys.readouterr().out)
    assert entry["proof"] == "evictions"
    assert "no timeout" in entry["proved_part"]["limits"]


@pytest.mark.slow
def test_the_example_is_proved(wavetank):
    command = ("prove", "--with", "examples/own_proof.py", "lock")
    assert wavetank(*command, folder=ROOT).returncode == 0
