"""A ``WorkLimit`` bounds the solvers without reading the clock."""

from itertools import combinations

import pytest

from wavetank.invariants.feasibility import deadline
from wavetank.invariants.feasibility.deadline import OutOfTime, WorkLimit, share_of_deadline
from wavetank.invariants.feasibility.deciders.encoding import Z3Solver


def test_sub_limit_expires_first_and_is_charged_to_its_parent(monkeypatch):
    monkeypatch.delattr(deadline, "monotonic")
    whole = WorkLimit(1)
    share = share_of_deadline(whole, 0.25)
    while share() > 0:
        pass
    assert whole() == pytest.approx(0.75, abs=0.01)


def test_z3_gives_up_when_the_work_is_spent():
    solver = Z3Solver({(0, pigeon): 12 for pigeon in range(14)}, "Int")
    for one, other in combinations(range(14), 2):
        solver.add(f"(not (= x_0_{one} x_0_{other}))")
    left = WorkLimit(0.05)
    with pytest.raises(OutOfTime):
        solver.holds(left)
    assert left() <= 0
