"""Small questions, as the tests of exhaustive search put them."""

from collections.abc import Callable
from typing import Any

from wavetank.explore.bounds import question_of
from wavetank.explore.space import ASKED, Question
from wavetank.extensions import invariants_for
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.worlds import layer_named


def asking(line: str, *invariants: Invariant) -> Question:
    """The world and bounds of a command line, with these invariants."""
    world, *words = line.split()
    return question_of(layer_named(world), words, invariants)


def asking_all(line: str) -> Question:
    """With all that the world has."""
    every = invariants_for(layer_named(line.split()[0]))
    return asking(line, *(inv for inv in every if inv.kind in ASKED))


def invariant(
    check: Callable[..., Any], kind: Kind = Kind.ALWAYS, of: str = "raft", **more: Any
) -> Invariant:
    """One that is declared nowhere."""
    return Invariant(check.__name__, of, kind, "a test", check, "", **more)
