"""Feasibility results: feasible with a witness, infeasible with reasons, or undecided.

A *decider* is one of the algorithms in ``deciders/``, such as counting, greedy placement or z3.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps

from attrs import field

from wavetank.invariants.feasibility.deadline import OutOfTime
from wavetank.invariants.feasibility.problem import PlacementProblem, PodGroup
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen


@frozen
class PlacementStep:
    """The placement of ``count`` pods of ``group`` on ``node``.

    If ``count`` is -1, the pod named ``pod`` is removed from the node instead.
    """

    group: PodGroup
    node: str
    count: int = 1
    pod: str = ""


@frozen
class Feasible:
    """A result in which all pods can be placed.

    - ``assignment``: the number of pods for each (group index, node); empty if pods are also
      removed.
    - ``steps``: the order in which the placement checker accepted the pods.
    - ``by``: the decider that found the placement.
    - ``problem``: the placement problem that decides the answer, or None if no single one does.
    """

    assignment: FrozenMap[tuple[int, str], int] = FrozenMap()
    steps: tuple[PlacementStep, ...] = ()
    by: str = ""
    problem: PlacementProblem | None = field(default=None, eq=False, repr=False)


@frozen
class Infeasible:
    """A result in which the pods cannot all be placed.

    - ``reasons``: a set of constraints that cannot be satisfied together.
    - ``further``: more such sets, independent of the first and about other pods.
    - ``minimal``: whether every set is proved minimal: without any one reason, a placement exists.
    - ``summary``: a one-sentence counting argument, if there is one.
    - ``stay_out``: a lower bound on the number of pods that cannot be placed.
    - ``by``: the decider that proved infeasibility.
    - ``problem``: the placement problem that has no solution, or None if the reason is another.
    """

    reasons: tuple[str, ...]
    further: tuple[tuple[str, ...], ...] = ()
    minimal: bool = False
    summary: str = ""
    stay_out: int = 1
    by: str = ""
    problem: PlacementProblem | None = field(default=None, eq=False, repr=False)


@frozen
class Undecided:
    """A result without a verdict, for the reason ``why``. At least ``placed`` pods fit together."""

    why: str
    placed: int = 0


FeasibilityResult = Feasible | Infeasible | Undecided

TIMEOUT_REASON = "the time limit was reached"


def undecided_at_deadline[**P](
    decide: Callable[P, FeasibilityResult],
) -> Callable[P, FeasibilityResult]:
    """Make a function return :class:`Undecided` where it would raise ``OutOfTime``."""

    @wraps(decide)
    def decide_in_time(*args: P.args, **named: P.kwargs) -> FeasibilityResult:
        try:
            return decide(*args, **named)
        except OutOfTime:
            return Undecided(TIMEOUT_REASON)

    return decide_in_time


@frozen
class ScenarioResult:
    """The result of a check over many cases: node losses, or the states of a drain or rollout.

    - ``answer``: the verdict.
    - ``when``: a description of the case that the verdict is about.
    - ``nodes``: the nodes that are lost or drained in that case.
    - ``cases``: the number of cases found to be feasible.
    """

    answer: FeasibilityResult
    when: str = ""
    nodes: tuple[str, ...] = ()
    cases: int = 0
