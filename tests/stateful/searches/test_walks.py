"""A machine of Raft or etcd takes the random walks of a hunt."""

import pytest
from hypothesis import seed, settings
from hypothesis.stateful import invariant, run_state_machine_as_test

from wavetank import RaftConfig, always
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.errors import BadInput
from wavetank.core.traces.replay import replay
from wavetank.search import shipped_runs
from wavetank.stateful import EtcdMachine, RaftMachine
from wavetank.stateful.passes.statistics import pop_totals
from wavetank.stateful.runner import run_machine_test

pytestmark = pytest.mark.slow

ONE_RULE = settings(
    RaftMachine.TestCase.settings, max_examples=1, stateful_step_count=1, database=None
)
PRE_VOTE_IS_RECORDED = SourceEdit(
    "wavetank.model.raft.election", "receive_vote", "if not is_pre_vote:", "if True:"
)


@pytest.fixture(autouse=True)
def no_shipped_traces(monkeypatch):
    monkeypatch.setattr(shipped_runs, "_steps_of_traces", lambda model: ())


def machine(base=RaftMachine, **options):
    return type("Walker", (base,), {"hunt_steps": 600, "__module__": __name__, **options})


def summary_of(tested, wanted=ONE_RULE):
    run_machine_test(tested, wanted)
    return "\n".join(pop_totals()[-1].describe())


def has_three_founders(group):
    assert group.config.members == 3, "another size"


@invariant()
def method_has_three_founders(self):
    has_three_founders(self.state)


@pytest.mark.costly
@pytest.mark.parametrize("has_runner", [True, False])
def test_a_bug_in_another_configuration_is_found_and_replays_without_the_machine(has_runner):
    tested = machine(hunt_steps=20_000, method_has_three_founders=method_has_three_founders)
    with apply_edits([PRE_VOTE_IS_RECORDED]):
        with pytest.raises(AssertionError) as caught:
            if has_runner:
                run_machine_test(tested, ONE_RULE)
            else:
                run_state_machine_as_test(tested, settings=ONE_RULE)
        trace = caught.value.wavetank_trace
        assert replay(trace).outcome == "same"
    assert trace.machine is None
    assert trace.config.pre_vote


@pytest.mark.costly
@pytest.mark.parametrize("is_method", [True, False])
def test_a_users_invariant_meets_other_configurations_only_on_request(is_method):
    options = {"method_has_three_founders": method_has_three_founders} if is_method else {}
    if not is_method:
        always("raft")(has_three_founders)
    assert "off for your invariants: PreVote" in summary_of(machine(**options))

    varied = machine(**options, vary_config=True, hunt_steps=5000)
    with pytest.raises(AssertionError, match="another size") as caught:
        run_machine_test(varied, ONE_RULE)
    assert varied.replay_trace(caught.value.wavetank_trace).outcome == "same"


def test_a_pass_of_etcd_names_alarms_and_lease_expiry_as_off():
    @always("etcd")
    def no_alarm(etcd):
        assert not any(server.store.alarms for _, server in etcd.servers())

    lines = summary_of(machine(EtcdMachine, hunt_steps=0)).splitlines()
    (line,) = (each for each in lines if "off for your invariants" in each)
    assert "alarms" in line
    assert "lease expiry" in line


def test_a_walk_obeys_faults_and_start_converged_in_every_configuration():
    @invariant()
    def all_run_after_an_election(self):
        nodes = list(map(self.state.node, self.state.ids))
        assert all(nodes)
        assert any(each.term for each in nodes)

    fault_free = machine(
        all_run_after_an_election=all_run_after_an_election,
        faults={},
        start_converged=True,
        vary_config=True,
    )
    summary = summary_of(fault_free)
    assert "configurations" in summary
    assert "off for your invariants" not in summary


def test_a_given_configuration_is_the_only_one():
    summary = summary_of(machine(config=RaftConfig(members=2)))
    assert "in 1 configuration, seed 0" in summary
    assert "built-in invariants:" not in summary


@pytest.mark.costly
def test_the_seed_decides_the_walk():
    first, again, other = (summary_of(seed(each)(machine())) for each in (3, 3, 4))
    assert first == again
    assert first.replace("seed 3", "seed 4") != other


def test_no_steps_turn_the_walk_off():
    assert "random walk" not in summary_of(machine(hunt_steps=0))


@pytest.mark.parametrize(
    "options",
    [{"hunt_steps": -1}, {"vary_config": "yes"}, {"vary_config": True, "config": RaftConfig()}],
)
def test_an_invalid_option_is_named(options):
    with pytest.raises(BadInput, match=next(iter(options))):
        summary_of(machine(**options))
