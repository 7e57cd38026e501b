"""A procedure of Raft or etcd gets pairs of faults in the initial state, whatever the seed."""

import re
from functools import partial

import pytest

from tests.stateful.apps import counterexample, run_test, violated_claim
from tests.support.budgets import limit_search
from wavetank.stateful import EtcdMachine, RaftMachine, procedure
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.searches.inside_calls.plans import Part
from wavetank.stateful.searches.inside_calls.player import Player

pytestmark = pytest.mark.costly


@pytest.fixture(autouse=True)
def small_budget(monkeypatch):
    limit_search(monkeypatch, 8_000)


class Etcd(EtcdMachine):
    start_converged = True
    built_in_rules = False
    faults = {"crash": 2}


def writer(attempts=1, *, must_succeed=False, **options):
    class Writer(Etcd):
        @procedure
        def write(self):
            is_written = any(self.etcd_client().put("a", "b") for _ in range(attempts))
            assert is_written or not must_succeed

    for name, value in options.items():
        setattr(Writer, name, value)
    return Writer


def pairs_in(summary):
    found = re.search(r"(\d+) with a second disturbance", summary)
    return int(found[1]) if found else 0


@pytest.mark.parametrize("faults", [{"crash": 2}, {"cut": 2}, {"crash": 1, "cut": 1}])
def test_retries_do_not_survive_the_loss_of_a_quorum(faults):
    class Writer(Etcd):
        @procedure
        def write(self):
            assert any(self.etcd_client(endpoint=each).put("a", "b") for each in (1, 2, 3, 2, 3))

    Writer.faults = faults
    trace = counterexample(Writer)
    assert len(trace.machine.calls[0].inside) == 2
    assert Writer.replay_trace(trace).outcome == "same"


@pytest.mark.parametrize("endpoints", [(1, 2), (2, 3), (3, 1)])
def test_any_two_of_three_members_crash_together(endpoints):
    class Reader(Etcd):
        @procedure
        def read(self):
            clients = (self.etcd_client(endpoint=each) for each in endpoints)
            assert any(each.get("a", serializable=True) for each in clients)

    assert violated_claim(Reader) == "read"


def test_the_second_fault_hits_a_call_that_only_the_first_leads_to():
    class Watchdog(RaftMachine):
        start_converged = True
        built_in_rules = False
        faults = {"crash": 2}

        def running(self):
            return sum(self.state.node(member) is not None for member in (1, 2, 3))

        @procedure
        def watch(self):
            self.run_for(1)
            if self.running() == 2:
                self.run_for(2)
                assert self.running() == 2

    first, second = counterexample(Watchdog).machine.calls[0].inside
    assert (first.place.call, second.place.call) == ("run_for(1)", "run_for(2)")


def test_a_pass_lists_its_pairs_as_sampled():
    assert "sampled: combinations" in run_test(writer(), is_verbose=False, is_brief=True)


def test_no_pair_is_played_beyond_the_limits():
    assert pairs_in(run_test(writer(3, must_succeed=True, faults={"crash": 1}))) == 0


def test_the_summary_counts_each_pair_and_none_is_played_twice(monkeypatch):
    played = []
    play = Player.play

    def record(player, plan, **options):
        played.append(plan)
        return play(player, plan, **options)

    monkeypatch.setattr(Player, "play", record)
    summary = run_test(writer())
    assert len({each.key for each in played}) == len(played)
    assert pairs_in(summary) == sum(each.part is Part.SECOND_FAULTS for each in played) > 1


def test_long_runs_get_fewer_pairs():
    assert 0 < pairs_in(run_test(writer(attempts=12))) < pairs_in(run_test(writer()))


def test_the_work_of_libraries_limits_the_pairs(monkeypatch):
    usual = pairs_in(run_test(writer()))
    monkeypatch.setattr(
        "wavetank.stateful.calls.rule_run.RuleLog", partial(RuleLog, library_work=1_000)
    )
    assert 0 < pairs_in(run_test(writer())) < usual / 2
