"""The three answers: yes with a witness, no with reasons, undecided with what is known."""

from __future__ import annotations

from attrs import frozen

from wavetank.invariants.feasibility.problem import PodGroup
from wavetank.model.frozen_map import FrozenMap


@frozen
class PlacementStep:
    """``count`` pods of the ``group`` come to the ``node``; at -1 the one called ``pod`` leaves."""

    group: PodGroup
    node: str
    count: int = 1
    pod: str = ""


@frozen
class Feasible:
    """All pods can be placed.

    ``assignment``: (number of the group, node) -> pods; empty where pods leave too. ``steps``: the
    order in which the checker has let each pod in. ``by``: the decider that found it.
    """

    assignment: FrozenMap[tuple[int, str], int] = FrozenMap()
    steps: tuple[PlacementStep, ...] = ()
    by: str = ""


@frozen
class Infeasible:
    """They cannot.

    ``reasons``: together a contradiction. ``further``: sets of reasons about other pods, each a
    contradiction of its own. ``minimal``: for each reason of each set a placement was found that
    keeps all others of the set. ``summary``: the count that shows it, in a sentence, if one does.
    ``stay_out``: so many pods at least have no place. ``by``: the decider that refuted it.
    """

    reasons: tuple[str, ...]
    further: tuple[tuple[str, ...], ...] = ()
    minimal: bool = False
    summary: str = ""
    stay_out: int = 1
    by: str = ""


@frozen
class Undecided:
    """It could not be decided: ``why``. ``placed``: so many pods at least fit together."""

    why: str
    placed: int = 0


FeasibilityResult = Feasible | Infeasible | Undecided

TIMEOUT_REASON = "the time limit was reached"


@frozen
class ScenarioResult:
    """The answer to a question about many cases: losses, the states of a drain or of rollouts.

    ``when``: the case that the ``answer`` is about, in words. ``nodes``: those that are gone or
    drained in it. ``cases``: how many were found to have a placement.
    """

    answer: FeasibilityResult
    when: str = ""
    nodes: tuple[str, ...] = ()
    cases: int = 0
