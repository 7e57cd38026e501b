"""Timelines try each host, zone and member operation once, and a pass reports its margins."""

from collections import Counter

import pytest

from tests.docs.output import assert_documented
from tests.stateful.apps import action_type_names, brief_counterexample, counterexample, run_test
from wavetank import (
    ControlPlaneConfig,
    controllers_reconcile,
    no_acknowledged_write_is_lost,
    writes_succeed,
)
from wavetank.core.variants.restrictions import ETCD_OPERATIONS
from wavetank.model.cluster.zone_loss import LoseZone
from wavetank.model.interface import Action
from wavetank.search.timelines.disturbances import disturbance_rules, possible_disturbances
from wavetank.search.timelines.search import TimelineSearch
from wavetank.stateful import FullMachine
from wavetank.stateful.execution.availability import WorstAvailability

pytestmark = pytest.mark.slow


class ThreeHosts(FullMachine):
    manifests = "web.yaml"
    control_plane = ControlPlaneConfig(hosts=3)
    start_converged = True
    faults = {}
    user_operations = []
    timeline_jobs = 1
    fix_seconds = 0


def timelines_of(machine):
    """Return the sentences of the disturbances of each timeline that the class's test plays."""
    played = []

    def record(self, task, result, cached_steps=None):
        if result.is_played:
            actions = (each for _, each in result.timeline.disturbances)
            played.append(tuple(each.sentence() for each in actions if isinstance(each, Action)))
        original(self, task, result, cached_steps)

    original = TimelineSearch._record
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(TimelineSearch, "_record", record)
        summary = run_test(machine)
    return played, summary


@pytest.mark.costly
@pytest.mark.usefixtures("no_climb")
def test_a_pass_covers_each_host_and_reports_its_margins(whole_search):
    class Survives(ThreeHosts):
        faults = {"crash_host": 1}
        margins = True
        writes = writes_succeed(within=2)
        reconciles = controllers_reconcile(within=22)
        durable = no_acknowledged_write_is_lost()

    summary = run_test(Survives)
    assert "complete: all 3 single disturbances" in summary
    assert "other durations; other placements" in summary
    assert "endpoint changes take" not in summary
    assert_documented(summary)


@pytest.mark.costly
def test_margins_name_a_stop_that_does_not_end(whole_search):
    class SoleHost(ThreeHosts):
        control_plane = ControlPlaneConfig(hosts=1)
        faults = {"crash": 1}
        user_operations = ["defrag"]
        max_disturbances = 1
        margins = True
        durable = no_acknowledged_write_is_lost()

    summary = run_test(SoleHost)
    assert "all 2 single disturbances" in summary
    assert "crash: stops writes until it is repaired" in summary
    assert "defrag: does not stop writes, and does not stop reconciliation" in summary


def test_margins_name_only_the_pairs_that_are_worse_than_their_parts():
    worst, other = WorstAvailability(), WorstAvailability()
    worst.add_stop(("crash",), "writes", 2)
    worst.add_stop(("crash", "defrag"), "writes", 2)
    other.add_stop(("crash",), "writes", 1)
    other.add_stop(("crash", "slow_disk"), "reconciliation", 420)
    worst.add(other)
    assert list(worst.describe_stops()) == [
        "crash: stops writes for up to 2 s, and does not stop reconciliation",
        "crash with slow_disk: does not stop writes, and stops reconciliation for at least 420 s",
    ]


def test_spare_members_and_equal_crashes_are_no_targets(tank_simulation):
    class Everything(ThreeHosts):
        faults = dict.fromkeys(["crash", "cut", "pause_member", "slow_disk", "cut_host"], 1)
        user_operations = list(ETCD_OPERATIONS)
        check_model = False

    cluster = tank_simulation(machine=Everything)

    def targets():
        start = cluster._wavetank.setup.start
        actions = possible_disturbances(disturbance_rules(start), cluster.state)
        return Counter(type(each).__name__ for each in actions)

    assert cluster.api_client().create("leaves-a-commit-index-unsynced")
    assert targets().items() >= {"Crash": 3, "RemoveMember": 3, "MoveEtcdLeader": 2}.items()
    assert targets().items() >= {"Cut": 6, "Isolate": 3, "DefragmentMember": 3}.items()
    assert not targets().keys() & {"PromoteMember", "DisarmAlarm", "RestoreSnapshot"}
    assert cluster.etcdctl.member_add(learner=True)
    assert (targets()["Crash"], targets()["PromoteMember"]) == (4, 1)
    assert cluster.inject("slow_disk", 2, 10) and cluster.api_client("cp1").create("unsynced")
    assert targets()["Crash"] == 5


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_zone_with_two_hosts_is_found(whole_search):
    class TwoZones(ThreeHosts):
        control_plane = ControlPlaneConfig(hosts={"a": "zone-a", "b": "zone-b", "c": "zone-b"})
        faults = {"lose_zone": 1}
        writes = writes_succeed(within=5)

    with pytest.raises(AssertionError, match="no quorum, with 1 of 3") as raised:
        run_test(TwoZones)
    assert LoseZone("zone-b") in raised.value.wavetank_trace.actions


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_pair_of_different_faults_is_found(whole_search):
    class Pair(ThreeHosts):
        faults = {"crash_host": 1, "pause_member": 1}
        writes = writes_succeed(within=5)

    assert {"CrashHost", "PauseMember"} <= set(action_type_names(brief_counterexample(Pair)))


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_restore_is_tried_after_later_writes(whole_search):
    class Restores(ThreeHosts):
        user_operations = ["snapshot_save", "snapshot_restore"]
        durable = no_acknowledged_write_is_lost()

    with pytest.raises(AssertionError, match="etcd has lost acknowledged writes") as raised:
        run_test(Restores)
    assert action_type_names(raised.value.wavetank_trace)[-1] == "RestoreSnapshot"


@pytest.mark.costly
def test_a_learner_is_promoted_after_it_has_joined(whole_search):
    class Grows(ThreeHosts):
        user_operations = ["member_add", "member_promote"]
        writes = writes_succeed(within=0)

    played, summary = timelines_of(Grows)
    assert ("a user adds an etcd learner", "a user promotes etcd member 4") in played
    assert "all 2 single disturbances" in summary


@pytest.mark.costly
def test_the_claims_need_no_manifests_and_no_hosts():
    class Bare(FullMachine):
        faults = {"crash": 1}
        user_operations = []
        max_disturbances = timeline_jobs = 1
        writes = writes_succeed(within=2)
        reconciles = controllers_reconcile(within=2)
        durable = no_acknowledged_write_is_lost()

    summary = run_test(Bare, stateful_step_count=8)
    assert "cluster: the built-in example" in summary and "faults injected: crash" in summary


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_second_fault_begins_in_the_second_in_which_the_first_ends():
    class BackToBack(FullMachine):
        control_plane = ControlPlaneConfig(
            hosts=3, etcd="external", etcd_hosts=3, lease_duration=30, renew_deadline=20
        )
        start_converged = True
        faults = {"cut_host": 2}
        fault_seconds = {"cut_host": 5}
        user_operations = []
        check_model = False
        vary = ()
        reconciles = controllers_reconcile(within=9)

    trace = counterexample(BackToBack, examples=15, stateful_step_count=20)
    assert "false for 10 s" in "\n".join(trace.evidence)
