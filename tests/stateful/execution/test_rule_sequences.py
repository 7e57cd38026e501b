"""The share of the random runs that calls the user's rules without faults."""

import re

import pytest
from hypothesis import Phase, assume, reproduce_failure, seed, settings
from hypothesis import strategies as st
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import Bundle, consumes, precondition, rule

from wavetank.stateful import EtcdMachine, FullMachine, KubeMachine, RaftMachine, procedure
from wavetank.stateful.execution.scripts import MachineScript, RuleInvocation
from wavetank.stateful.passes.statistics import pop_totals

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("no_shipped_traces")]


def run(machine, **options):
    wanted = {"database": None, "derandomize": False, "max_examples": 9} | options
    machine.TestCase.settings = settings(**wanted)
    try:
        machine.TestCase().runTest()
    finally:
        totals = pop_totals()
    return totals[0]


def chain_machine(base=RaftMachine):
    """It fails after four given calls in a row, and only if no fault has happened."""

    @seed(1)
    class Chain(base):
        hunt_steps = 0
        only_invariants = []
        calls = ""

        def note(self, call):
            self.calls += call
            run = self.current_run
            has_fault = any(run.model.rule_of(each).fault for each in run.actions)
            assert has_fault or len(self.calls) < 40 or "abba" not in self.calls, "the chain"

        @rule()
        def a(self):
            self.note("a")

        @rule()
        def b(self):
            self.note("b")

    if hasattr(base, "max_disturbances"):
        Chain.max_disturbances = 0
    return Chain


@pytest.mark.costly
@pytest.mark.parametrize("base", [RaftMachine, EtcdMachine, KubeMachine, FullMachine])
def test_a_long_chain_of_calls_is_found_in_every_model(base, monkeypatch):
    monkeypatch.setattr("wavetank.stateful.runner.shrink_failure", lambda machine, found: found)
    with pytest.raises(AssertionError, match="the chain"):
        run(chain_machine(base))


@pytest.mark.costly
def test_a_failing_sequence_is_stored_and_has_a_blob():
    database = InMemoryExampleDatabase()
    machine = chain_machine()
    del machine._hypothesis_internal_use_seed  # a seed turns the database off
    with pytest.raises(AssertionError, match="the chain") as caught:
        run(machine, database=database, print_blob=True, max_examples=60)
    with pytest.raises(AssertionError, match="the chain"):
        run(machine, database=database, phases=[Phase.reuse])
    notes = "\n".join(caught.value.__notes__)
    version, blob = re.search(r"@reproduce_failure\('(.+?)', b'(.+?)'\)", notes).groups()
    with pytest.raises(AssertionError, match="the chain"):
        run(reproduce_failure(version, blob.encode())(chain_machine()))


class Quiet(RaftMachine):
    hunt_steps = 0
    only_invariants = []


def test_a_pass_counts_the_sequences_among_its_runs():
    class Counting(Quiet):
        faults = {}

        @rule(number=st.integers())
        def count(self, number):
            pass

    totals = run(Counting, stateful_step_count=3, derandomize=True)
    assert totals.user_code.sequences == 3
    assert (
        "  among the random runs: 3 sequences of your rules with no added fault"
        in totals.describe()
    )


def test_the_components_work_until_a_rule_is_possible():
    class Waiting(Quiet):
        @precondition(lambda self: self.state.leaders() and self._wavetank.case.sequence)
        @rule()
        def lead(self):
            raise AssertionError("it has a leader")

    with pytest.raises(AssertionError, match="it has a leader"):
        run(Waiting, derandomize=True)


@pytest.mark.costly
def test_a_rule_that_assumes_a_fault_is_left_to_the_other_runs():
    class Assuming(Quiet):
        @rule()
        def after_a_fault(self):
            assume(self._wavetank.case.sequence is None)

    assert run(Assuming, stateful_step_count=5, max_examples=3, derandomize=True).counts.runs


@pytest.mark.costly
def test_a_single_procedure_has_no_sequences():
    class Once(Quiet):
        faults = {}

        @procedure
        def wait(self):
            self.run_for(1)

    assert run(Once, stateful_step_count=5, derandomize=True).user_code.sequences == 0


@pytest.mark.costly
def test_values_in_a_bundle_shrink():
    class Sizes(Quiet):
        sizes = Bundle("sizes")

        @rule(target=sizes, size=st.integers(1, 4000).map(lambda n: f"{n}Mi"))
        def make(self, size):
            return size

        @rule(a=sizes, b=sizes)
        def add(self, a, b):
            total = int(a[:-2]) + int(b[:-2])
            assert a == b or total < 3000, f"{total} in all"

    with pytest.raises(AssertionError, match="3000 in all"):
        run(Sizes, max_examples=30, derandomize=True)


@pytest.mark.parametrize("base", [RaftMachine, EtcdMachine])
def test_no_rule_gets_a_value_that_the_filter_of_its_bundle_forbids(base):
    used = []

    class Filtered(base):
        built_in_rules = False
        numbers = Bundle("numbers")

        @rule(target=numbers, number=st.integers(0, 1000))
        def add(self, number):
            return number

        @rule(number=numbers.filter(lambda number: number > 50))
        def use(self, number):
            used.append(number)
            assert 50 < number <= 100

    with pytest.raises(AssertionError):
        run(seed(1)(Filtered), max_examples=30, stateful_step_count=10)
    assert min(used) > 50


def test_a_replay_applies_the_filter_and_the_map_of_a_bundle():
    class Mapped(RaftMachine):
        numbers = Bundle("numbers")

        @rule(target=numbers, number=st.integers())
        def add(self, number):
            return number

        @rule(key=consumes(numbers).filter(lambda number: number > 1).map("k{}".format))
        def use(self, key):
            assert key != "k3"

    adds = [RuleInvocation("add", {"number": each}) for each in (1, 2, 3)]
    uses = [RuleInvocation("use", {"key": each}) for each in ("k1", "k2", "k2", "k3")]
    failure, _, skipped = Mapped.replay_script(MachineScript((*adds, *uses)))
    assert failure is not None
    assert skipped == [uses[0], uses[2]]
