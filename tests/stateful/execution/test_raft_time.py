"""Plain tests, simulated time and healing work in ``raft`` and ``etcd`` as in a cluster."""

import pytest
from hypothesis import settings
from hypothesis.stateful import rule

from tests.support.apart import run_pytest_in_fork
from wavetank import EtcdConfig, RaftConfig
from wavetank.core.errors import BadInput
from wavetank.model.etcd.config import ServerConfig
from wavetank.model.etcd.lease_actions import UseLease
from wavetank.model.raft.group.requests import Propose
from wavetank.stateful import EtcdMachine, ModelMachine, RaftMachine

both_models = pytest.mark.parametrize("machine", [RaftMachine, EtcdMachine])


def group_of(cluster):
    return getattr(cluster.state, "group", cluster.state)


@both_models
def test_a_plain_test_starts_with_a_leader(tank_simulation, machine):
    assert tank_simulation(machine=machine).state.leader() is not None


@pytest.mark.slow
@pytest.mark.parametrize("members", [3, 5])
@pytest.mark.parametrize("ticks", [3, 10])
@pytest.mark.parametrize("pre_vote", [False, True])
def test_an_election_takes_one_to_two_seconds(tank_simulation, members, ticks, pre_vote):
    config = RaftConfig(members, election_timeout=ticks, pre_vote=pre_vote, check_quorum=pre_vote)
    cluster = tank_simulation(machine=RaftMachine, config=config)
    cluster.run_for(1)
    old = cluster.state.leader()
    assert cluster.inject("crash", old)
    steps = len(cluster.current_run.actions)
    assert not cluster.run_until(lambda state: state.leader(), within=0)
    assert cluster.run_until(lambda state: state.leader(), within=2)
    sentence = f"the clock of member {cluster.state.leader()} ticks"
    waited = [each.sentence() for each in cluster.current_run.actions[steps:]].count(sentence)
    assert ticks <= waited <= 2 * ticks
    assert cluster.state.node(old) is None


@pytest.mark.slow
@both_models
def test_a_lost_quorum_lasts_until_it_is_healed(tank_simulation, machine):
    cluster = tank_simulation(machine=machine)
    leader = cluster.state.leader()
    follower = leader % 3 + 1
    assert cluster.inject("crash", leader) and cluster.inject("crash", follower)
    assert not cluster.run_until(lambda state: state.leader(), within=5)
    assert cluster.heal("crash", follower)
    assert not cluster.heal("crash", follower)
    assert cluster.run_until(lambda state: state.leader(), within=5)
    assert group_of(cluster).node(leader) is None


@pytest.mark.slow
@both_models
def test_a_partition_lasts_until_it_is_healed(tank_simulation, machine):
    cluster = tank_simulation(machine=machine)
    old = cluster.state.leader()
    assert cluster.inject("isolate", old)
    cluster.run_for(3)
    assert len(cluster.state.leaders()) == 2
    assert cluster.heal("isolate", old)
    cluster.run_for(1)
    assert old not in cluster.state.leaders()
    assert not cluster.heal()


def test_a_broken_link_is_never_healed(tank_simulation):
    cluster = tank_simulation(machine=RaftMachine)
    assert cluster.inject("break_link", 1, 2)
    assert not cluster.heal()


def test_work_takes_no_time(tank_simulation):
    cluster = tank_simulation(machine=RaftMachine)
    cluster.run_for(0)
    before = cluster.state.running(2).log.last_index
    assert cluster.take(Propose(cluster.state.leader()))
    cluster.run_for(0)
    assert {cluster.state.running(each).log.last_index for each in (1, 2, 3)} == {before + 1}


@both_models
def test_idle_time_is_skipped(tank_simulation, machine):
    cluster = tank_simulation(machine=machine)
    cluster.run_for(24 * 3600)
    assert len(cluster.current_run.actions) < 500


@pytest.mark.slow
def test_a_lease_expires_after_its_time_to_live(tank_simulation):
    config = EtcdConfig(servers=ServerConfig(counts_leases=True), lease_ttl=5)
    cluster = tank_simulation(machine=EtcdMachine, config=config)
    cluster.run_for(1)
    leader = cluster.state.leader()
    assert cluster.take(UseLease("client 1", leader, "a lease"))
    cluster.run_for(4)
    assert cluster.state.server(leader).store.leases
    assert cluster.run_until(lambda state: not state.server(leader).store.leases, within=2)


@pytest.mark.costly
@both_models
def test_a_rule_can_wait_in_random_runs(machine):
    class Waiting(machine):
        @rule()
        def elects_a_leader(self):
            self.heal()
            assert self.run_until(lambda state: state.leader(), within=10)

    case = Waiting.TestCase()
    case.settings = settings(case.settings, max_examples=15, stateful_step_count=15, database=None)
    case.runTest()


@pytest.mark.slow
def test_a_machine_without_a_schedule_says_which_have_one():
    class Bare(ModelMachine):
        model = "kube"

    with pytest.raises(BadInput, match="need RaftMachine, EtcdMachine, KubeMachine"):
        Bare().run_for(1)


PLAIN_TESTS = """
from wavetank.stateful import RaftMachine

def test_leader(tank_simulation):
    assert tank_simulation(machine=RaftMachine).state.leader()

def test_quorum(tank_simulation):
    group = tank_simulation(machine=RaftMachine)
    group.inject("crash", group.state.leader())
    group.inject("crash")
    assert group.run_until(lambda state: state.leader(), within=2)
"""


@pytest.mark.costly
def test_a_plain_test_of_raft_is_summarized_and_its_failure_is_saved(tmp_path):
    (tmp_path / "test_group.py").write_text(PLAIN_TESTS)
    output = run_pytest_in_fork(tmp_path).stdout.str()
    assert "1 failed, 1 passed" in output
    assert "assumed an election timeout of 1 s (3 ticks)" in output
    assert "test_quorum fails in" in output and "member 1 crashes" in output
    assert "wavetank raised" not in output
    assert len(list((tmp_path / "traces").glob("*.json"))) == 1
