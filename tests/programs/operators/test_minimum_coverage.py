"""A hunt whose budget or faults test too little does not pass."""

import pytest

from tests.programs.operators.support import CASES, case_config
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.script import read_script
from wavetank.programs.serve.fault_schedule import FAULT_TYPES
from wavetank.search.hunts.budget import Budget

pytestmark = pytest.mark.slow
PROGRAM = OperatorProgram(str(CASES / "watches_no_children.py"))


def test_a_time_limit_that_ends_the_hunt_early_leaves_it_undecided():
    result = OperatorHunt(PROGRAM, case_config()).go(Budget(seconds=0), 0)
    assert result.is_open
    assert "before it tested an edit, a deletion, a deleted child, a fault" in result.doubts[0]


@pytest.mark.costly
def test_a_step_limit_does_not_hide_a_bug_that_needs_no_fault():
    program = OperatorProgram(str(CASES / "keeps_its_finalizer.py"))
    result = OperatorHunt(program, case_config()).go(Budget(steps=1), 0)
    assert result.found.trace.invariant == "operator_eventually_removes_its_finalizer"


@pytest.mark.parametrize(
    ("faults", "is_open"), [({"stale"}, True), ({"leader"}, True), (set(), False)]
)
def test_requested_fault_must_take_effect(tmp_path, faults, is_open):
    (script := tmp_path / "script.yaml").write_text("- create: Site/home")
    without = {each.what for ways in FAULT_TYPES.values() for each in ways} - faults
    config = case_config()
    hunt = OperatorHunt(PROGRAM, config, tuple(without), user=read_script(script, config))
    assert hunt.go(Budget(steps=1), 0).is_open == is_open
