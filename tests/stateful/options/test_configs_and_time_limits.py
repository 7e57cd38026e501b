"""A stored configuration gets the present rules, and time limits treat delays and waits fairly."""

import pytest

from tests.stateful.apps import run_test
from wavetank import (
    KUBE,
    Budget,
    KubeConfig,
    always,
    evolve,
    hunt,
    invariants_for,
)
from wavetank.core.traces.codec import from_json_data
from wavetank.model.cluster.present_rules import missing_rules
from wavetank.stateful import KubeMachine, RaftMachine, procedure

OF_OLD_TRACE = from_json_data(KubeConfig, {}, "trace", "config")


@pytest.mark.slow
def test_a_test_turns_on_what_an_old_config_omits(tank_simulation):
    assert not missing_rules(tank_simulation(config=OF_OLD_TRACE).state.config)


@pytest.mark.slow
def test_a_hunt_turns_on_what_an_old_config_omits():
    seen = set()

    @always("kube")
    def notes_rules(state):
        seen.add(missing_rules(state.config))
        assert state.nodes

    own = [each for each in invariants_for(KUBE) if each.name == "notes_rules"]
    hunt(KUBE, OF_OLD_TRACE, own, budget=Budget(steps=1), seed=0)
    assert seen == {frozenset()}


@pytest.mark.parametrize("fields", [{}, {"copies_topology_labels": False}])
def test_a_copy_for_a_later_release_has_its_rules(fields):
    earlier = KubeConfig(release="1.34", **fields)
    assert not earlier.flags
    assert evolve(earlier, release="1.36") == KubeConfig(**fields)


class Quiet(KubeMachine):
    config = KubeConfig()
    start_converged = True
    check_model = False
    faults = {}
    user_operations = []
    vary = ()
    max_disturbances = 1


@pytest.mark.slow
def test_a_limit_that_only_the_delays_exceed_fails():
    class Pause(Quiet):
        @procedure(within=1)
        def pause(self):
            assert self.kubectl.cordon("n1")
            assert self.kubectl.uncordon("n1")

    with pytest.raises(AssertionError, match="within=1"):
        run_test(Pause)


@pytest.mark.costly
def test_a_loop_in_which_only_delays_pass_ends():
    class Spin(Quiet):
        @procedure(within=10)  # only the loop takes so long
        def spin(self):
            began = self.state.clock
            for node in "n1", "n2", "n1":
                self.kubectl.cordon(node)
            while self.state.clock > began + 2:
                self.kubectl.cordon("n1")

    with pytest.raises(AssertionError, match="within=10"):
        run_test(Spin)


@pytest.mark.slow
def test_a_condition_may_let_time_pass_beyond_the_wait(tank_simulation):
    group = tank_simulation(machine=RaftMachine)

    def keeps_leader():
        leader = group.state.leader()
        group.run_for(3)
        return group.state.leader() == leader

    assert group.run_until(keeps_leader, within=2)
