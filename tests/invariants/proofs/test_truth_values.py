"""A formula that a proof uses as a Python truth value is an error, never a vanished branch."""

import pytest
import z3

from wavetank import BOOL, INT, BadInput, Node, Proof, Sort, exists, forall, prove

SEAT = Sort("Seat")

BOOKINGS = """from wavetank import INT, Execution, Proof, add_proof

hall = Proof("hall", "The hall is never overbooked")
hall.variable("sold", INT)
hall.variable("excess", INT)

@hall.initially()
def empty(s):
    return (s.sold == 0) & (s.excess == 0)

@hall.action()
def sell(s):
    if s.sold == 3:
        s.excess += 1
    s.sold += 1

@hall.invariant()
def no_excess(s):
    return s.excess == 0

@hall.example
def one_sale():
    run = Execution.start(hall)
    run.take("sell")
    return run

add_proof(hall)
"""


@pytest.mark.slow
def test_a_false_claim_with_an_if_is_rejected_with_its_line(wavetank, tmp_path):
    (tmp_path / "hall.py").write_text(BOOKINGS)
    done = wavetank("prove", "--with", "hall.py", "hall")
    assert done.returncode == 2, done.stdout
    assert "hall.py:13: proof hall: a formula is used as a Python truth value" in done.stderr


def proof_with(formula, where="invariant"):
    proof = Proof("mine", "A claim")
    proof.variable("x", INT)
    proof.variable("y", INT)
    proof.variable("taken", SEAT, BOOL)

    def declared(s):
        return formula(s)

    def guarded(s):
        s.require("it is so", formula(s))

    def assigns(s):
        s.taken = lambda seat: formula(s)

    if where in ("guard", "assignment"):
        proof.action()(guarded if where == "guard" else assigns)
    elif where == "goal":
        proof.progress(formula, lambda s: s.x, fair=())
    else:
        getattr(proof, where)()(declared)
    return proof


MISUSES = {
    "and": lambda s: s.x == 0 and s.y == 0,
    "or": lambda s: s.x == 0 or s.y == 0,
    "not": lambda s: not s.x == 0,  # noqa: SIM201
    "conditional": lambda s: s.y > 0 if s.x == s.y else s.y < 0,
    "in a tuple": lambda s: s.x in (1, 2),
    "not in a list": lambda s: 1 not in [s.x, s.y],
    "in a set": lambda s: s.x in {1, 2},
    "dict lookup": lambda s: {1: True}.get(s.x, False),
    "chained equality": lambda s: s.x == s.y == 0,
    "chained order": lambda s: 0 <= s.x <= 3,
    "min": lambda s: min(s.x, s.y) == 0,
    "max": lambda s: max(s.x, 1) == 1,
    "all": lambda s: all(each == 0 for each in (s.x, s.y)),
    "tuples": lambda s: (s.x, s.y) == (0, 0),
    "in a quantifier": lambda s: forall([SEAT, SEAT], lambda a, b: a == b or s.taken(a)),
    "z3's own term": lambda s: bool(z3.Int("n") == 1),
    "relation": lambda s: not s.taken,
    "relations": lambda s: s.taken == s.taken,
}


@pytest.mark.parametrize("formula", MISUSES.values(), ids=MISUSES)
def test_each_misuse_is_rejected(formula):
    line = formula.__code__.co_firstlineno
    with pytest.raises(BadInput, match=rf"values.py:{line}: .*(truth value|set or|not a formula)"):
        prove(proof_with(formula))


@pytest.mark.parametrize("where", ["axiom", "initially", "theorem", "guard", "assignment", "goal"])
def test_truth_value_misuse_is_rejected_in_every_declaration(where):
    with pytest.raises(BadInput, match="truth value"):
        prove(proof_with(MISUSES["or"], where))


def test_z3_is_unchanged_afterwards():
    with pytest.raises(BadInput):
        prove(proof_with(MISUSES["and"]))
    x = z3.Int("x")
    assert x in {x}


@pytest.mark.parametrize(
    ("formula", "message"),
    [
        (lambda s: forall(SEAT, s.taken), r"as in forall\(\[Seat\], lambda"),
        (lambda s: exists(Node, s.taken), "not the class Node"),
        (lambda s: forall([Node], s.taken), "not the class Node"),
    ],
)
def test_a_quantifier_needs_a_list_of_sorts(formula, message):
    with pytest.raises(BadInput, match=rf"values.py:\d+: .*{message}"):
        prove(proof_with(formula))
