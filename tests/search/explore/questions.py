"""Small questions, as the tests of exhaustive search put them."""

from collections.abc import Callable
from typing import Any

from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.search.explore.bounds import build_search_problem
from wavetank.search.explore.space import SAFETY_KINDS, SearchProblem


def search_problem(line: str, *invariants: Invariant) -> SearchProblem:
    """The model and bounds of a command line, with these invariants."""
    model_name, *words = line.split()
    return build_search_problem(model_named(model_name), words, invariants)


def problem_with_all_invariants(line: str) -> SearchProblem:
    """With all invariants of the model."""
    every = invariants_for(model_named(line.split()[0]))
    return search_problem(line, *(inv for inv in every if inv.kind in SAFETY_KINDS))


def invariant(
    check: Callable[..., Any], kind: Kind = Kind.ALWAYS, of: str = "raft", **more: Any
) -> Invariant:
    """One that is declared nowhere."""
    return Invariant(check.__name__, of, kind, "a test", check, "", **more)
