"""The Hypothesis state machines of all five models, with every built-in invariant.

The short machines of Raft, etcd, the scheduler and the controllers are at the top of ``tests/``.

These are ordinary Hypothesis tests: try ``--hypothesis-profile soak`` or ``--hypothesis-seed``.
"""

import pytest
from hypothesis.stateful import initialize, invariant

from wavetank import Deployment, FullConfig
from wavetank.core.extensions import invariants_for
from wavetank.invariants.invariant import Kind
from wavetank.stateful import EtcdMachine, FullMachine, KubeMachine, NetworkMachine, RaftMachine


class Raft(RaftMachine):
    default_examples = 40


class Etcd(EtcdMachine):
    default_examples = 20


class Kube(KubeMachine):
    default_examples = 6
    default_rules = 20


class Network(NetworkMachine):
    default_examples = 8
    max_disturbances = 1


class GeneratedFull(FullMachine):
    default_examples = 4


class Full(FullMachine):
    default_examples = 4
    max_disturbances = 0  # test_timelines.py plays them on this model
    config = FullConfig()
    start_converged = True

    @initialize()
    def deployment_runs(self):
        checked = set(self.current_run.checker.invariants)
        built_in = invariants_for(self.current_run.model, "")
        assert checked >= {each for each in built_in if each.kind is not Kind.SOMETIMES}
        assert [each.status.ready_replicas for each in self.state.objects(Deployment)] == [3]

    @invariant()
    def etcd_has_three_members(self):
        assert len(self.state.etcd.group.members) == 3


class ShortNetwork(NetworkMachine):
    default_examples = 3
    max_disturbances = 0


TestShortNetwork = ShortNetwork.TestCase
TestFull = Full.TestCase

TestRaft = pytest.mark.costly(Raft.TestCase)
TestEtcd = pytest.mark.costly(Etcd.TestCase)
TestKube = pytest.mark.costly(Kube.TestCase)
TestNetwork = pytest.mark.costly(Network.TestCase)
TestGeneratedFull = pytest.mark.costly(GeneratedFull.TestCase)
