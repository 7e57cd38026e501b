"""The built-in proofs hold, stay in their fragments, and fail when they are weakened or altered."""

from copy import copy
from graphlib import CycleError, TopologicalSorter

import pytest
import z3

from wavetank import BOOL, Proof, Sort, exists, prove
from wavetank.core.defects.bank import defect_named
from wavetank.core.extensions import has_invariant
from wavetank.core.proofs.catalogue import proof_named
from wavetank.invariants.proofs import BUILT_IN_PROOFS, PROVED_PARTS, REFINED_COMPONENTS
from wavetank.invariants.proofs.language.obligations import proof_obligations
from wavetank.invariants.proofs.language.system import SeededBug

SMALL = [name for name in BUILT_IN_PROOFS if name not in ("raft", "membership")]


@pytest.mark.costly
@pytest.mark.parametrize("name", BUILT_IN_PROOFS)
def test_proof_holds_and_each_catalogued_bug_refutes_it(name):
    result = prove(name, timeout=600)
    assert (result.verdict, result.reason) == ("proved", "")
    assert result.proof.assumes
    assert [defect_named(bug.id) for bug in result.proof.bugs]


@pytest.mark.slow
@pytest.mark.parametrize("name", SMALL)
def test_another_seed_gives_the_same_verdict(name):
    assert prove(name, seed=1).verdict == "proved"


def test_the_invariants_marked_as_proved_exist():
    for invariant, part in PROVED_PARTS.items():
        assert has_invariant(REFINED_COMPONENTS[part.proof], invariant)


def without_invariant(name, invariant):
    weakened = copy(proof_named(name))
    weakened.invariants = {k: v for k, v in weakened.invariants.items() if k != invariant}
    return weakened


@pytest.mark.costly
@pytest.mark.parametrize(
    ("name", "invariant"),
    [
        *(
            (name, each)
            for name in ("replicas", "evictions")
            for each in proof_named(name).invariants
        ),
        ("rolling_update", "statuses_are_within_specs"),
        ("membership", "at_most_one_change_is_in_doubt"),
        ("raft", "one_current_term"),
    ],
)
def test_a_weaker_invariant_is_refuted(name, invariant):
    assert prove(without_invariant(name, invariant), explain=False).verdict == "refuted"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "action", "dropped"),
    [
        ("raft", "commit", "a quorum acknowledged it in that term"),
        ("replicas", "observe_creation", "expected"),
        ("rolling_update", "scale_old", "exactly the spare available pods are removed"),
        ("rolling_update", "scale_old", "some pod is removed"),
        ("evictions", "grant", "disrupted"),
        ("evictions", "count_healthy", "the pod is not in disruptedPods"),
        ("evictions", "count_healthy", "the pod is counted once"),
    ],
)
def test_an_altered_system_is_refuted(name, action, dropped):
    altered = proof_named(name).with_bug(SeededBug("X", "", action, (dropped,)))
    assert prove(altered, explain=False).verdict == "refuted"


def sort_dependencies(formula, edges, positive=True, universals=()):
    """Add an edge from each universally quantified sort to each existential one in its scope."""
    if z3.is_quantifier(formula):
        sorts = [formula.var_sort(at).name() for at in range(formula.num_vars())]
        if formula.is_forall() == positive:
            universals = (*universals, *sorts)
        else:
            edges.update((outer, inner) for outer in universals for inner in sorts)
        sort_dependencies(formula.body(), edges, positive, universals)
    elif z3.is_app(formula) and (formula.get_id(), positive, universals) not in edges.visited:
        edges.visited.add((formula.get_id(), positive, universals))
        for at, child in enumerate(formula.children()):
            if z3.is_not(formula) or (z3.is_implies(formula) and at == 0):
                polarities = [not positive]
            elif z3.is_and(formula) or z3.is_or(formula) or z3.is_implies(formula):
                polarities = [positive]
            else:
                polarities = (
                    [True, False]
                    if "(forall" in (text := child.sexpr()) or "(exists" in text
                    else []
                )
            for polarity in polarities:
                sort_dependencies(child, edges, polarity, universals)


class Edges(set):
    def __init__(self, *edges):
        super().__init__(*edges)
        self.visited = set()


def check_stratified(proof):
    edges = Edges(
        (argument.name, symbol.result.name)
        for symbol in proof.symbols.values()
        for argument in symbol.arguments
        if symbol.result != BOOL
    )
    every = list(proof_obligations(proof))  # keeps the terms alive, and so their ids distinct
    for obligation in every:
        sort_dependencies(obligation.hypothesis, edges)
        sort_dependencies(obligation.goal, edges, positive=False)
    sorter = TopologicalSorter()
    for outer, inner in edges:
        sorter.add(inner, outer)
    sorter.prepare()
    return edges


@pytest.mark.slow
@pytest.mark.parametrize("name", ["raft", "membership"])
def test_the_obligations_are_in_stratified_epr(name):
    assert ("Quorum", "Node") in check_stratified(proof_named(name))


def test_a_quantifier_cycle_is_noticed():
    proof, node = Proof("cyclic", ""), Sort("Node")
    proof.variable("edge", node, node, BOOL)

    @proof.initially(node)
    @proof.invariant(node)
    def has_a_successor(s, n):
        return exists([node], lambda m: s.edge(n, m))

    with pytest.raises(CycleError):
        check_stratified(proof)
