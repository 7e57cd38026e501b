"""Whether a check has taken effect does not depend on a test's seed or its number of runs."""

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import invariant, precondition, rule

from tests.stateful.apps import run_test
from wavetank.stateful import RaftMachine
from wavetank.stateful.pass_warnings import NothingTested

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("no_shipped_traces")]


class Dice(RaftMachine):
    __test__ = False
    faults = {}
    hunt_steps = 0
    built_in_rules = False
    number = 0

    @rule(number=st.integers(0, 15))
    def throw(self, number):
        self.number = number


@pytest.mark.costly
@pytest.mark.parametrize("seed", [0, 1])
def test_a_rare_rule_and_a_rare_assertion_pass_with_one_run(seed):
    class Rare(Dice):
        @precondition(lambda self: self.number == 11)
        @rule()
        def celebrate(self): ...

        @invariant()
        def has_members(self):
            if self.number == 13:
                assert self.state

    assert "Rare (raft): 1 run," in run_test(Rare, number=seed, stateful_step_count=6)


@pytest.mark.costly
def test_the_only_assertion_must_be_reached_unless_it_is_inherited():
    class Never(Dice):
        @invariant()
        def has_members(self):
            if self.number == 16:
                assert self.state

    class Heir(Never):
        pass

    with pytest.raises(NothingTested, match=r"never reached an assertion \(test_fixed_runs.py"):
        run_test(Never)
    assert "Heir (raft): 1 run" in run_test(Heir)


def test_a_violation_in_a_run_with_the_fixed_seed_is_reported():
    class Wrong(Dice):
        @invariant()
        def is_small(self):
            if self.number == 13:
                assert self.number < 13

    with pytest.raises(AssertionError) as caught:
        run_test(Wrong, stateful_step_count=6)
    assert caught.value.wavetank_trace.invariant == "is_small"
