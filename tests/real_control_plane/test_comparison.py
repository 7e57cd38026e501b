"""The comparison notices each kind of difference, and allows only its tolerances."""

from dataclasses import replace

import pytest

from tests.real_control_plane.suite import SCENARIOS, recordings_of
from tools.real_control_plane.comparison import differences
from tools.real_control_plane.recording import Event, Gap, Probe

NAME = "stacked-etcd-follower-crashes"
REAL = replace(recordings_of(NAME)[0], step_times=[0, 0, 35])


def subjects(**changes):
    return set(differences(SCENARIOS[NAME], REAL, replace(REAL, **changes)))


def with_gaps(probe, *gaps):
    return {**REAL.probes, probe: replace(REAL.probe(probe), gaps=[Gap(*gap) for gap in gaps])}


def test_a_recording_agrees_with_itself():
    assert not subjects()


@pytest.mark.parametrize(("end", "differs"), [(0, True), (15, False), (20, False), (30, True)])
def test_a_takeover_must_take_its_time(end, differs):
    assert bool(subjects(probes=with_gaps("reconcile", (0, end)))) == differs


def test_a_stop_that_did_not_happen_differs():
    assert subjects(probes=with_gaps("write@2", (0, 10))) == {"write@2"}


@pytest.mark.parametrize(("end", "differs"), [(20, True), (35, False), (46, True)])
def test_the_model_may_recover_sooner_but_only_after_the_repair(end, differs):
    assert bool(subjects(probes=with_gaps("write@1", (0, end)))) == differs


def test_missing_errors_exits_and_losses_differ():
    assert subjects(probes={**REAL.probes, "write@1": Probe(1, REAL.probe("write@1").gaps)}) == {
        "errors"
    }
    assert subjects(events=[]) == {"manager", "scheduler"}
    assert subjects(acknowledged_but_lost=1) == {"answers"}


def subjects_with_moved_events(name, text, seconds):
    """Compare a recording with a copy whose events with this text come later, or never."""
    [real] = recordings_of(name)
    events = [each for each in real.events if text not in each.text]
    if seconds is not None:
        events += [Event(at + seconds, each) for at, each in real.events if text in each]
    return set(differences(SCENARIOS[name], real, replace(real, events=sorted(events))))


@pytest.mark.parametrize(
    ("text", "seconds", "expected"),
    [
        ("n2 is NotReady", 14, set()),
        ("n2 is NotReady", 16, {"node@2"}),
        ("n2 is NotReady", -16, {"node@2"}),
        ("n2 is NotReady", None, {"node@2"}),
        ("n2 is Ready", -29, set()),
        ("n2 is Ready", -31, {"node@2"}),
        ("n2 is Ready", 16, {"node@2"}),
        ("the balancer drops", 7, {"balancer@2"}),
    ],
)
def test_a_node_and_the_balancer_must_change_in_time(text, seconds, expected):
    name = "nodes-member-dies-beside-its-server"
    assert subjects_with_moved_events(name, text, seconds) == expected


@pytest.mark.parametrize(
    ("seconds", "expected"), [(2, set()), (4, {"restarts@1"}), (None, {"restarts@1", "containers"})]
)
def test_a_container_must_restart_in_time(seconds, expected):
    name = "nodes-container-exits-during-an-outage"
    assert subjects_with_moved_events(name, "the container on n1 starts", seconds) == expected
