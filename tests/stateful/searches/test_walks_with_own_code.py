"""The walks and shipped traces of a machine that has ``__init__``, initializers or ``teardown``."""

import pytest
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, run_state_machine_as_test

from wavetank import RaftConfig, always
from wavetank.search import shipped_runs
from wavetank.stateful import RaftMachine
from wavetank.stateful.passes.statistics import pop_totals
from wavetank.stateful.runner import run_machine_test

pytestmark = pytest.mark.slow

ONE_RULE = settings(
    RaftMachine.TestCase.settings, max_examples=1, stateful_step_count=1, database=None
)


@pytest.fixture(autouse=True)
def one_empty_shipped_trace(monkeypatch):
    monkeypatch.setattr(shipped_runs, "_steps_of_traces", lambda model: ((),))


def terms_are_low(group):
    assert all(each.term < 3 for each in map(group.node, group.ids) if each), "a high term"


def summary_of(machine):
    run_machine_test(machine, ONE_RULE)
    return "\n".join(pop_totals()[-1].describe())


class Walker(RaftMachine):
    config = RaftConfig()
    hunt_steps = 1200


class WithArgument(Walker):
    @initialize(member=st.integers(1, 3))
    def crash_one(self, member):
        self.converge()
        self.inject("crash", member)


class WithMethod(WithArgument):
    @invariant()
    def has_low_terms(self):
        terms_are_low(self.state)


class WithTeardown(Walker):
    def teardown(self):
        terms_are_low(self.state)


@pytest.mark.costly
@pytest.mark.parametrize("machine", [WithArgument, WithMethod, WithTeardown])
def test_a_walk_reports_its_failure(machine):
    if machine is WithArgument:
        always("raft")(terms_are_low)
    with pytest.raises(AssertionError, match="a high term") as caught:
        run_machine_test(machine, ONE_RULE)
    assert machine.replay_trace(caught.value.wavetank_trace).outcome == "same"


def test_it_does_so_without_the_runner():
    with pytest.raises(AssertionError, match="a high term"):
        run_state_machine_as_test(WithMethod, settings=ONE_RULE)


@pytest.mark.costly
def test_a_walk_begins_after_the_steps_of_init():
    first_candidates = set()

    @always("raft")
    def notes_the_first_votes(group):
        nodes = filter(None, map(group.node, group.ids))
        first_candidates.update(each.vote for each in nodes if each.term == 1 and each.vote)
        yield from ()

    class Elected(Walker):
        def __init__(self):
            super().__init__()
            self.converge()

    assert "not checked" not in summary_of(Elected)
    assert len(first_candidates) == 1


def test_shipped_traces_get_the_simplest_arguments():
    class Short(WithArgument):
        hunt_steps = 0

    summary = summary_of(Short)
    assert "only the random runs vary the arguments" in summary
    assert "not played" not in summary


def test_a_pass_counts_the_runs_that_it_could_not_check():
    class Drawing(Walker):
        hunt_steps = 1

        @initialize(data=st.data())
        def choose(self, data):
            self.member = data.draw(st.integers(1, 3))

    assert "not checked: 1 run of that walk, because @initialize choose" in summary_of(Drawing)
