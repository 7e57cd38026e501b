"""A user's invariant about Raft or etcd is checked on the steps of the shipped traces."""

import pytest
from hypothesis import settings
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import invariant, rule, run_state_machine_as_test

from wavetank import RaftConfig, transition
from wavetank.core.errors import BadInput
from wavetank.report.hunt_summary import format_hunt_coverage, hunt_coverage_to_json
from wavetank.search import shipped_runs
from wavetank.search.hunts.request import HuntRequest
from wavetank.stateful import EtcdMachine, RaftMachine
from wavetank.stateful.passes.statistics import pop_totals

pytestmark = pytest.mark.slow


def entry_on_a_majority_is_final(before, action, after):
    """False, by figure 8 of the Raft paper."""
    logs = {member: before.members[member].disk.synced.log for member in (1, 2, 3)}
    for member, log in logs.items():
        node = after.node(member)
        if node is None or node.configuration.voters != (1, 2, 3):
            continue
        for entry in log.entries:
            if node.log.term_at(entry.index) not in (None, entry.term):
                copies = sum(each.term_at(entry.index) == entry.term for each in logs.values())
                assert copies < 2, "overwritten"


def short(machine):
    case = machine.TestCase
    database = InMemoryExampleDatabase()
    case.settings = settings(
        case.settings, max_examples=1, stateful_step_count=1, database=database, derandomize=False
    )
    return case()


@pytest.mark.parametrize("has_runner", [True, False])
def test_a_machine_finds_figure_8_and_its_trace_replays(has_runner):
    transition("raft")(entry_on_a_majority_is_final)

    class Figure8(RaftMachine):
        only_invariants = ["entry_on_a_majority_is_final"]

    case = short(Figure8)
    for _ in ("searched", "stored"):
        with pytest.raises(AssertionError, match="overwritten") as caught:
            case.runTest() if has_runner else run_state_machine_as_test(Figure8)
    trace = caught.value.wavetank_trace
    assert trace.defect is None
    assert Figure8.replay_trace(trace).findings


def test_a_hunt_finds_figure_8():
    transition("raft")(entry_on_a_majority_is_final)
    (trace,) = HuntRequest.of(model="raft", budget="500").carry_out().traces
    assert trace.invariant == "entry_on_a_majority_is_final"


@pytest.mark.parametrize(
    ("total", "expected"), [(1, "1 of 1 played"), (2, "1 of 2 played; a longer search plays more")]
)
def test_a_hunt_says_whether_its_budget_left_traces_out(monkeypatch, total, expected):
    @transition("raft")
    def members_stay(before, action, after):
        assert before.ids == after.ids

    opening = shipped_runs._steps_of_traces("raft")[0][:1]
    monkeypatch.setattr(shipped_runs, "_steps_of_traces", lambda model: (opening,) * total)
    result = HuntRequest.of(model="raft", budget="1").carry_out()
    assert format_hunt_coverage(result) == [f"shipped traces: {expected}"]
    counts = hunt_coverage_to_json(result)["shipped_traces"]
    assert counts == {"total": total, "played": 1, "whole": 1}


@pytest.mark.parametrize(
    ("base", "options"),
    [
        (RaftMachine, {"start_converged": True}),
        (RaftMachine, {"config": RaftConfig(members=1, spares=0)}),
        (EtcdMachine, {}),
    ],
)
def test_steps_that_the_options_exclude_are_skipped(base, options):
    @invariant()
    def every_member_runs(self):
        group = self.state.group if base is EtcdMachine else self.state
        assert all(map(group.node, group.ids))

    short(
        type("Calm", (base,), {"faults": {}, "every_member_runs": every_member_runs, **options})
    ).runTest()
    assert "without the steps that are impossible here" in "".join(pop_totals()[-1].describe())


def test_without_built_in_rules_only_the_own_ones_take_steps():
    class OnlyOwn(RaftMachine):
        built_in_rules = False
        faults = {}

        @rule()
        def look(self):
            assert not self.current_run.actions

    case = short(OnlyOwn)
    case.settings = settings(case.settings, max_examples=5, stateful_step_count=20)
    case.runTest()
    assert "no walk, because built_in_rules is False" in "".join(pop_totals()[-1].describe())


def test_a_wrong_built_in_rules_is_reported():
    with pytest.raises(BadInput, match="True or False"):
        short(type("Wrong", (RaftMachine,), {"built_in_rules": "no"})).runTest()


def test_a_class_without_a_rule_of_its_own_needs_the_built_in_ones():
    case = short(type("Labelled", (RaftMachine,), {"built_in_rules": False}))
    with pytest.raises(BadInput, match="built_in_rules: False would leave no rule"):
        case.runTest()


def test_a_machine_that_replaces_the_built_in_rules_plays_none():
    transition("raft")(entry_on_a_majority_is_final)

    class OnlyFair(RaftMachine):
        take_steps = None

    short(OnlyFair).runTest()
    assert "shipped traces: none played" in "".join(pop_totals()[-1].describe())
