"""Every invariant about a group of members is shown here, firing and holding."""

import ast
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

from tests.invariants.raft.by_hand import (
    crashed_member,
    group_of,
    holds,
    leader,
    log_of,
    member,
    shipped_invariants,
)
from wavetank.invariants.invariant import Kind
from wavetank.model.evolve import evolve

HERE = Path(__file__).parent
LAWS = sorted(name for name, inv in shipped_invariants().items() if inv.kind is not Kind.SOMETIMES)


@cache
def invariants_tested_with(question: str) -> set[str]:
    """The invariants that the tests of this folder ask with ``evidence_of`` or with ``holds``."""
    return {
        name
        for path in sorted(HERE.glob("test_*.py"))
        for name in _invariant_names_in(path, question)
    }


def _invariant_names_in(path: Path, question: str) -> Iterator[str]:
    for call in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        if isinstance(call, ast.Call) and getattr(call.func, "id", "") == question and call.args:
            first = call.args[0]
            if isinstance(first, ast.Constant) and isinstance(first.value, str):
                yield first.value


@pytest.mark.parametrize("name", LAWS)
def test_every_invariant_has_a_violating_and_a_passing_test(name: str) -> None:
    assert name in invariants_tested_with("evidence_of"), f"no test shows the evidence of {name}"
    assert name in invariants_tested_with("holds"), (
        f"no test shows a state in which {name} just holds"
    )


def test_no_test_names_a_removed_invariant() -> None:
    assert invariants_tested_with("evidence_of") | invariants_tested_with("holds") <= set(LAWS)


@pytest.mark.parametrize(
    "name", [name for name in LAWS if shipped_invariants()[name].kind is Kind.TRANSITION]
)
def test_transition_invariants_accept_crashes_and_restarts(name: str) -> None:
    """Memory is lost and made anew; what must survive is on the disk, which does not change."""
    up = group_of(leader(1, term=3, log=log_of(3), commit=1, applied=1), member(2), member(3))
    asleep = evolve(up, members=up.members.set(1, crashed_member(up.members[1])))
    back = member(1, term=3, log=log_of(3), commit=1, vote=0)
    again = evolve(up, members=up.members.set(1, back))
    assert holds(name, up, asleep)
    assert holds(name, asleep, again)
    assert holds(
        name, asleep, evolve(asleep, members=asleep.members.set(2, crashed_member(member(2))))
    )


@pytest.mark.slow
def test_there_are_invariants_of_every_kind() -> None:
    kinds = {shipped_invariants()[name].kind for name in LAWS}
    assert kinds == {Kind.ALWAYS, Kind.TRANSITION, Kind.HISTORY, Kind.EVENTUALLY}
