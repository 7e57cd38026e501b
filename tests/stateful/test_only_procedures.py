"""A machine without the built-in rules may have nothing left to call after its procedures."""

import pytest
from hypothesis import settings
from hypothesis.errors import InvalidDefinition
from hypothesis.stateful import precondition, rule

from wavetank.stateful import EtcdMachine, KubeMachine, procedure
from wavetank.stateful.passes.statistics import pop_totals
from wavetank.stateful.runner import run_machine_test

pytestmark = pytest.mark.slow

SHORT = settings(
    EtcdMachine.TestCase.settings, max_examples=3, stateful_step_count=5, database=None
)


def run(machine):
    try:
        run_machine_test(machine, SHORT)
    finally:
        pop_totals()


class OnlyOwnRules:
    start_converged = True
    built_in_rules = False
    faults = {}


@pytest.mark.costly
@pytest.mark.parametrize("base", [EtcdMachine, KubeMachine])
def test_each_procedure_runs_once_and_the_run_ends(base):
    runs = []

    class Two(OnlyOwnRules, base):
        calls = ()

        @procedure
        def first(self):
            self.calls += ("first",)
            self.run_for(1)

        @procedure
        def second(self):
            self.calls += ("second",)
            self.run_for(1)

        def teardown(self):
            runs.append(sorted(self.calls))

    run(Two)
    assert max(runs, key=len) == ["first", "second"]


def test_a_procedure_that_can_never_run_is_still_an_error():
    class Stuck(OnlyOwnRules, EtcdMachine):
        @precondition(lambda self: False)
        @procedure
        def never(self):
            self.run_for(1)

        @precondition(lambda self: False)
        @rule()
        def nor_this(self):
            self.run_for(1)

    with pytest.raises(InvalidDefinition, match="No progress"):
        run(Stuck)
