"""The model's margins and the guide's claims cover each recorded stop, even in a racy scenario."""

import re
from math import inf
from pathlib import Path

import pytest

from tests.core.variants.shared_starts import shared_starts  # noqa: F401
from tests.real_control_plane.suite import SCENARIOS, recordings_of
from tests.stateful.apps import deployment
from tests.stateful.apps import simulate_documents as simulate_documents
from tools.real_control_plane import steps
from tools.real_control_plane.comparison import LONG_OUTAGE_SECONDS, is_racy
from tools.real_control_plane.recording import Gap
from wavetank import ControlPlaneConfig
from wavetank.model.cluster.control_plane_health import why_controllers_stall, why_writes_fail
from wavetank.stateful import FullMachine

pytestmark = pytest.mark.usefixtures("shared_starts")

TOLERANCE_SECONDS = 3
PROBES = {"writes": ["write@any"], "reconciliation": ["reconcile", "schedule"]}
OBSTACLES = {"writes": why_writes_fail, "reconciliation": why_controllers_stall}

SURVIVED = {
    ("external", "crash"): [
        "external-etcd-follower-crashes",
        "external-etcd-leader-crashes",
        "external-three-members-grow-to-five",
    ],
    ("external", "crash_host"): ["external-failed-machine-is-replaced"],
    ("external", "cut_host"): ["external-leader-is-cut-off"],
    ("external", "isolate"): ["external-follower-loses-its-peers"],
    ("external", "pause_member"): ["external-follower-is-paused"],
    ("stacked", "crash"): [
        "nodes-member-dies-beside-its-server",
        "stacked-etcd-follower-crashes",
        "stacked-etcd-leader-crashes",
    ],
    ("stacked", "crash_api_server"): [
        "stacked-api-server-crashes",
        "stacked-hosts-are-upgraded-in-turn",
    ],
    ("stacked", "crash_host"): [
        "nodes-hosts-restart-in-turn",
        "nodes-leader-loses-the-network",
        "nodes-manager-dies-after-a-node",
        "stacked-host-with-leases-is-lost",
        "stacked-leader-is-reset",
        "stacked-two-of-five-hosts-fail",
    ],
    ("stacked", "cut_host"): ["stacked-leader-is-cut-off", "stacked-leader-is-in-the-minority"],
    ("stacked", "pause_host"): ["nodes-api-server-hangs-twice", "nodes-host-is-paused"],
    ("stacked", "pause_member"): ["stacked-follower-is-paused"],
}
"""The scenarios in which a quorum and an API server remain, by the model's nearest fault."""

NEVER_RECOVERS = "external-restore-without-bump"
"""The reference says that the caches stay stale after such a restore."""


def gaps_of(recording, activity):
    return [gap for probe in PROBES[activity] for gap in recording.probe(probe).gaps]


def longest_stop_before_the_repair(recording, activity):
    heals = recording.events_matching("every fault is healed")
    repair = heals[-1].second if heals else inf
    gaps = gaps_of(recording, activity)
    return max((min(gap.end, repair) - gap.start for gap in gaps), default=0)


def target_of(topology, fault, number):
    if fault == "crash_api_server":
        return f"api-{number}"
    if fault.endswith("_host"):
        return f"etcd{number}" if topology == "external" else f"cp{number}"
    return number


def not_reached(cluster, stops):
    """Return the stops that the model does not reach in a minute. It counts as a margin does."""
    missing = dict(stops)
    stopped = dict.fromkeys(missing, 0)
    for _ in range(60):
        cluster.run_for(0)
        for activity in list(missing):
            is_stopped = OBSTACLES[activity](cluster.state.plane)
            stopped[activity] = stopped[activity] + 1 if is_stopped else 0
            if stopped[activity] >= missing[activity]:
                del missing[activity]
        if not missing:
            break
        cluster.run_for(1)
    return missing


@pytest.mark.costly
@pytest.mark.parametrize(("topology", "fault"), SURVIVED)
def test_a_margin_reaches_each_recorded_stop(topology, fault, simulate_documents):
    """A search tries each target, so its margin is at least the stop of any one of them."""
    recordings = [each for name in SURVIVED[topology, fault] for each in recordings_of(name)]
    stops = {
        activity: max(longest_stop_before_the_repair(each, activity) for each in recordings)
        for activity in PROBES
    }
    missing = {activity: seconds - TOLERANCE_SECONDS for activity, seconds in stops.items()}
    for number in (1, 2, 3):
        hosts = ControlPlaneConfig(hosts=3, etcd=topology, late_standbys=True)  # as in a search
        cluster = simulate_documents(
            deployment(), machine=FullMachine, control_plane=hosts, check_model=False
        )
        assert cluster.inject(fault, target_of(topology, fault, number))
        if not (missing := not_reached(cluster, missing)):
            break
    assert not missing, stops


def test_every_racy_scenario_is_compared_with_a_margin():
    compared = {name for names in SURVIVED.values() for name in names}
    assert {name for name, each in SCENARIOS.items() if is_racy(each)} <= compared


def allowances_in_the_manual(situation):
    """Return the seconds after a repair that a row of the manual's table allows each activity."""
    page = Path(__file__).parents[2] / "docs/reference/control-plane.md"
    [row] = [line for line in page.read_text(encoding="utf-8").splitlines() if situation in line]
    return dict(zip(PROBES, map(int, re.findall(r"`within=T \+ (\d+)`", row)), strict=True))


def repairs_of(scenario, recording):
    if not recording.step_times:
        return [each.second for each in recording.events_matching("every fault is healed")]
    played = zip(recording.step_times, scenario.steps, strict=True)
    return [second for second, step in played if isinstance(step, steps.Heal | steps.Start)]


def recoveries(scenario, recording, activity):
    """Yield the seconds from a stop's start to its last repair, and from there to its end."""
    repairs = repairs_of(scenario, recording)
    for probe in PROBES[activity]:
        for stop in joined(recording.probe(probe).gaps):
            if within := [second for second in repairs if stop.start <= second <= stop.end]:
                yield max(within) - stop.start, stop.end - max(within)


def joined(gaps):
    """A single success does not end a stop."""
    stops = []
    for gap in gaps:
        if stops and stops[-1].end == gap.start:
            stops[-1] = Gap(stops[-1].start, gap.end)
        else:
            stops.append(gap)
    return stops


@pytest.mark.parametrize("activity", PROBES)
def test_no_recovery_takes_longer_than_the_guide_says(activity):
    short, long = [], []
    for name in SCENARIOS.keys() - {NEVER_RECOVERS}:
        for recording in recordings_of(name):
            for outage, recovery in recoveries(SCENARIOS[name], recording, activity):
                (long if outage > LONG_OUTAGE_SECONDS else short).append((recovery, name))
    assert max(short)[0] <= allowances_in_the_manual("lost for T ≤ 90 s")[activity], max(short)
    assert max(long)[0] <= allowances_in_the_manual("lost for T > 90 s")[activity], max(long)
