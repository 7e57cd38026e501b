"""Quorum intersection, for majorities and joint configurations of any size (Raft paper, section 6).

Four sets of servers matter: the old and the new voters, and the servers ``a`` and ``b`` that
support two decisions. Their Venn diagram has 16 regions. The size of each is a constant, so every
statement about the sets is linear integer arithmetic, which is decidable. Each action is one way in
which both decisions can be taken.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import reduce
from itertools import product
from operator import and_

from wavetank.invariants.proofs.language.interpreter import Execution
from wavetank.invariants.proofs.language.logic import BOOL, INT, Expr, implies
from wavetank.invariants.proofs.language.system import Proof, State

PROOF = quorums = Proof(
    "quorums",
    "Quorums intersect: in one configuration, across a joint one, and across a change of one voter",
    assumes=("a quorum is more than half of the voters, of both halves in a joint configuration",),
    outside=("the model's quorum code, except as the refinement of raft exercises it",),
)

SERVER_SET_NAMES = ("old", "new", "a", "b")
VENN_REGIONS = {
    "_".join(("in", *(name for name in names if name))): {name for name in names if name}
    for names in product(*((name, "") for name in SERVER_SET_NAMES))
    if any(names)
}
"""The sets that contain each region of the Venn diagram, by the region's name.

For example, ``in_old_a`` counts the servers in exactly ``old`` and ``a``. The region outside all
four sets is omitted.
"""

for region in VENN_REGIONS:
    quorums.constant(region, INT)
quorums.variable("both_decided", BOOL)


def count_servers(s: State, contains: Callable[[set[str]], bool]) -> Expr:
    """Return the total size of the regions whose set names satisfy ``contains``."""
    return sum(getattr(s, region) for region, sets in VENN_REGIONS.items() if contains(sets))


def is_majority(s: State, supporters: str, voters: str) -> Expr:
    """Return the formula that more than half of ``voters`` are in the set ``supporters``."""
    return 2 * count_servers(s, lambda sets: {supporters, voters} <= sets) > count_servers(
        s, lambda x: voters in x
    )


@quorums.axiom()
def sizes_are_natural(s: State) -> Expr:
    return reduce(and_, (getattr(s, region) >= 0 for region in VENN_REGIONS))


@quorums.initially()
def nothing_is_decided(s: State) -> Expr:
    return ~s.both_decided


@quorums.action()
def decide_in_one_configuration(s: State) -> None:
    s.require("a is a majority of the voters", is_majority(s, "a", "old"))
    s.require("b is a majority of the voters", is_majority(s, "b", "old"))
    s.both_decided = True


@quorums.action()
def decide_in_and_around_a_joint_configuration(s: State) -> None:
    """a is a joint quorum. b is a quorum before, in or after the joint configuration."""
    s.require("a is a majority of the old voters", is_majority(s, "a", "old"))
    s.require("a is a majority of the new voters", is_majority(s, "a", "new"))
    s.require("b is a majority of either", is_majority(s, "b", "old") | is_majority(s, "b", "new"))
    s.both_decided = True


@quorums.action()
def decide_across_a_single_change(s: State) -> None:
    s.require(
        "one voter differs", count_servers(s, lambda sets: ("old" in sets) != ("new" in sets)) <= 1
    )
    s.require("a is a majority of the old voters", is_majority(s, "a", "old"))
    s.require("b is a majority of the new voters", is_majority(s, "b", "new"))
    s.both_decided = True


@quorums.invariant()
def quorums_intersect(s: State) -> Expr:
    return implies(s.both_decided, count_servers(s, lambda sets: {"a", "b"} <= sets) > 0)


quorums.bug(
    "R5",
    "a joint configuration needs only the new majority",
    "decide_in_and_around_a_joint_configuration",
    "a is a majority of the old voters",
)
quorums.bug("R6", "two changes overlap", "decide_across_a_single_change", "one voter differs")


@quorums.example
def three_voters_gain_a_fourth() -> Execution:
    run = Execution.start(quorums, in_old_new_a_b=2, in_old_new_a=1, in_new_b=1)
    for action in quorums.actions:
        run.take(action)
    return run
