"""Who leads etcd and who holds the Leases is a placement, whatever the order of the hosts."""

from contextlib import suppress

import pytest
from attrs import evolve
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import counterexample, run_test
from wavetank import (
    Action,
    ControlPlaneConfig,
    CrashHost,
    add_rule,
    controllers_reconcile,
    fault_rule,
    frozen,
    requests_succeed,
    writes_succeed,
)
from wavetank.core.errors import BadInput
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.search.assumptions.leaders import ROLE_TITLES, LeaderSpace
from wavetank.stateful import FullMachine, KubeMachine
from wavetank.stateful.context.current_test import cluster_of_trace, running
from wavetank.stateful.context.drawn_assumptions import draw_assumptions
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.script_replay import new_machine_of_class

ZONES = {"a": "zone-a", "b": "zone-b", "c": "zone-c"}
REORDERED = {"b": "zone-b", "c": "zone-c", "a": "zone-a"}


class Plane(FullMachine):
    control_plane = ControlPlaneConfig(hosts=ZONES)
    start_converged = True
    faults = {"crash_host": 1}
    user_operations = []
    check_model = False
    timeline_jobs = 1
    fix_seconds = 0


def space_of(**members):
    """Return the space after each of the machine's claims and rules has run once."""
    test = MachineTest(type("Tested", (Plane,), {"start_converged": False, **members}))
    with running(test):
        machine = new_machine_of_class(test.machine)
        own = machine._wavetank.definitions
        for each in (*own.invariants, *own.rules.values()):
            with suppress(AssertionError), machine.unchecked():
                each.function(machine)
    test.cluster.widen()
    return test.setup().assumptions


def leaders_of(state):
    components = {each.candidacy.component for each in state.processes.values() if each.candidacy}
    return {state.host_of(state.controller_leader(each)) for each in components}


def placements(topology, **knowledge):
    space = LeaderSpace(topology, tuple(ROLE_TITLES), **knowledge)
    return ["".join(space.usual.update(each).values()) for each in ({}, *space.others)]


def test_symmetric_hosts_have_the_roles_together_or_apart():
    assert placements(ControlPlaneConfig(hosts=ZONES)) == ["aa", "ab"]
    assert placements(ControlPlaneConfig(hosts=ZONES), loses_zones=True) == ["aa", "ab"]
    assert len(placements(ControlPlaneConfig(hosts=3, etcd="external", etcd_hosts=3))) == 1


def test_zones_of_different_sizes_differ():
    topology = ControlPlaneConfig(hosts={"a": "x", "b": "x", "c": "y"})
    assert placements(topology, loses_zones=True) == ["aa", "cc", "ab", "bc", "ca"]


@pytest.mark.parametrize("hosts", [ZONES, REORDERED])
def test_named_hosts_get_every_combination_in_one_order(hosts):
    found = placements(ControlPlaneConfig(hosts=hosts), named=frozenset("abc"))
    assert found == ["aa", "bb", "cc", "ab", "bc", "ca", "ac", "ba", "cb"]


def test_all_combinations_of_unequal_numbers_of_hosts_are_listed():
    topology = ControlPlaneConfig(hosts=list("abcde"), etcd="external", etcd_hosts=["x", "y"])
    assert len(set(placements(topology, named=frozenset("abcdexy")))) == 10


def test_a_declared_role_is_not_varied():
    topology = ControlPlaneConfig(hosts=ZONES, lease_holder="b")
    assert sorted(placements(topology, named=frozenset("abc"))) == ["ab", "bb", "cb"]


def test_leaders_survive_as_words():
    leaders = FrozenMap({"etcd_leader": "2", "lease_holder": "longest"})
    assumptions = Assumptions(("startup",), leaders=leaders)
    assert Assumptions.from_words(assumptions.words()) == assumptions


@rule()
def defragment(self):
    self.etcdctl.defrag(3)


@rule()
def cordon(self):
    self.kubectl.cordon("n1")


WRITES = {"claim_holds": writes_succeed(within=5)}
RECONCILES = {"claim_holds": controllers_reconcile(within=30)}
REQUESTS = {"claim_holds": requests_succeed("web", within=70)}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("members", "starts", "varies_durations"),
    [
        (WRITES, 1, False),
        (RECONCILES, 2, False),
        (WRITES | {"defragment": defragment}, 3, False),
        (RECONCILES | {"defragment": defragment}, 9, False),
        (WRITES | {"cordon": cordon}, 2, True),
        (REQUESTS, 2, True),
        (REQUESTS | {"faults": {"lose_zone": 1}}, 9, True),
        (REQUESTS | {"vary": ["leaders"]}, 9, False),
        (REQUESTS | {"vary": ["durations"]}, 1, True),
    ],
)
def test_only_what_can_matter_is_varied(members, starts, varies_durations):
    space = space_of(**members)
    assert len(space.leader_starts()) == starts
    assert bool(space.varying()) == varies_durations


@pytest.mark.costly
def test_a_plain_test_starts_with_the_declared_leaders_or_the_first_host(tank_simulation):
    declared = ControlPlaneConfig(hosts=REORDERED, etcd_leader="a", lease_holder="c")
    for topology, leader, holder in (
        (declared, "a", "c"),
        (ControlPlaneConfig(hosts=REORDERED), "b", "b"),
    ):
        state = tank_simulation(machine=FullMachine, control_plane=topology).state
        assert state.host_of(state.leader()) == leader
        assert leaders_of(state.plane) == {holder}


@pytest.mark.slow
def test_an_unknown_leader_is_rejected():
    with pytest.raises(BadInput, match="etcd_leader: expected one of a, b, c; found 'd'"):
        space_of(control_plane=ControlPlaneConfig(hosts=ZONES, etcd_leader="d"))


class Reboot(KubeMachine):
    """Only the holder's reboot stops the controllers."""

    start_converged = True
    faults = {}
    user_operations = []
    check_model = False
    max_disturbances = timeline_jobs = 1
    fix_seconds = 0
    reconciles = controllers_reconcile(within=1)

    @rule()
    def reboot(self):
        self.inject("crash_host", "c")
        self.run_for(3)
        self.heal()


def rebooting(hosts, **members):
    topology = ControlPlaneConfig(hosts=hosts, etcd="external")
    return type("Rebooting", (Reboot,), {"control_plane": topology, **members})


@pytest.mark.costly
@pytest.mark.parametrize("hosts", ["abc", "cab"])
@pytest.mark.usefixtures("no_margins")
def test_a_failure_names_the_holder_that_it_needs_and_replays(hosts):
    machine = rebooting(list(hosts))
    trace = counterexample(machine, stateful_step_count=50)
    assert trace.machine.assumptions == ("lease_holder=c",)
    (assumed,) = (each.lines for each in trace.explanation if each.title == "Assumed")
    assert assumed == (
        'c holds the Leases at the start; ControlPlaneConfig(lease_holder="c") starts so',
    )
    replayed = machine.replay_trace(trace)
    assert (replayed.outcome, replayed.drifted) == ("same", None)


@pytest.mark.slow
@pytest.mark.parametrize("hosts", ["abc", "cab"])
def test_without_variation_the_start_is_stated_and_the_same_in_any_order(hosts):
    summary = run_test(rebooting(list(hosts), vary=()))
    assert "a holds the Leases at the start" in summary


@pytest.mark.slow
@pytest.mark.usefixtures("no_margins")
def test_a_trace_of_format_9_starts_at_the_first_host():
    trace = counterexample(rebooting(list("cde")), stateful_step_count=50)
    assert not trace.machine.assumptions
    trace = evolve(
        trace, config=evolve(trace.config, crashes_stand_ins=False, precise_outages=False)
    )
    machine = rebooting(list("cab"))
    assert leaders_of(machine().state) == {"a"}
    with cluster_of_trace(machine, trace):
        assert leaders_of(machine().state) == {"c"}


@pytest.mark.costly
def test_a_pass_counts_the_placements():
    machine = rebooting(list("abc"), reconciles=controllers_reconcile(within=30))
    summary = run_test(machine, stateful_step_count=100)
    assert "from all 3 distinct placements of the Leases" in summary
    assert "if c holds the Leases at the start: the one disturbance" in summary


@pytest.mark.costly
def test_a_placement_from_which_nothing_was_played_is_not_sampled(monkeypatch):
    monkeypatch.setattr("wavetank.stateful.searches.budget.STEPS_PER_RULE", 1)
    machine = rebooting(list("abc"), reconciles=controllers_reconcile(within=30))
    lines = run_test(machine).splitlines()
    (about_leaders,) = (each for each in lines if "distinct placements" in each)
    assert about_leaders.startswith("  not tried: ")
    assert "3 of 3 distinct placements of the Leases" in about_leaders


@pytest.mark.slow
def test_a_random_run_draws_durations_that_cannot_matter_only_on_request():
    def draw(strategy):
        return "" if "sampled_from" in repr(strategy) else 3

    def drawn_durations(**members):
        compact = rule()(lambda self: self.etcdctl.compact())
        space = space_of(writes=writes_succeed(within=5), compact=compact, **members)
        return draw_assumptions(space, draw, is_preferred=True).chosen

    assert not drawn_durations()
    assert drawn_durations(vary=("durations", "placement"))


@frozen
class SmallRackOutage(Action):
    def sentence(self):
        return "the rack of c loses power"


def add_rack_fault():
    def outage(state, action):
        yield CrashHost("c")

    add_rule("full", fault_rule("small_rack_outage", SmallRackOutage, outage, lambda state: ()))


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_custom_fault_hits_the_leader_too():
    add_rack_fault()

    class Racks(Plane):
        faults = {"small_rack_outage": 1}
        writes = writes_succeed(within=0)

    trace = counterexample(Racks, examples=5, stateful_step_count=50)
    assert trace.machine.assumptions == ("etcd_leader=c",)
    assert len(space_of(**WRITES).leader_starts()) == 1, "this machine does not allow the fault"


@pytest.mark.slow
def test_asking_for_the_power_of_a_host_singles_it_out():
    @invariant()
    def serves_without_c(self):
        assert self.state.has_power("c") or self.state.serving_pods("web")

    assert len(space_of(serves=serves_without_c).leader_starts()) == 9


@pytest.mark.slow
def test_a_host_that_is_a_node_differs_from_those_that_are_not():
    topology = ControlPlaneConfig(hosts=["a", "b", "n1"])
    space = space_of(control_plane=topology, faults={"crash_node": 1}, **WRITES)
    assert [dict(each.leaders) for each in space.leader_starts()] == [{}, {"etcd_leader": "n1"}]
