"""Every scenario has a recording that belongs to it, and the reader loses nothing."""

import json

import pytest

from tests.real_control_plane.suite import FILES, FOLDER, SCENARIOS, recordings_of
from tools.real_control_plane.files import load_recordings, unused_recording_path
from tools.real_control_plane.recording import (
    SLOW,
    Failure,
    Gap,
    Probe,
    format_recording,
    parse_recording,
)
from tools.real_control_plane.scenario import Before


def test_scenarios_and_recordings_have_the_same_names():
    recorded = {path.name.partition(".")[0] for path in FOLDER.glob("*.json")}
    assert sorted(recorded) == sorted(name for names in FILES.values() for name in names)


@pytest.mark.parametrize("name", SCENARIOS)
def test_a_recording_fits_its_scenario(name):
    scenario = SCENARIOS[name]
    for recording in recordings_of(name):
        assert recording.what == scenario.what
        assert recording.topology == scenario.topology
        assert len(recording.before.routes) == scenario.nodes
        assert len(recording.step_times) in (0, len(scenario.steps))
        assert scenario.roles(recording.before).one("leader") == recording.before.leader


@pytest.mark.parametrize(
    "name", [name for name, scenario in FILES["basics"].items() if name.endswith("crashes")]
)
def test_the_victim_is_the_host_that_was_crashed(name):
    for recording in recordings_of(name):
        victim = SCENARIOS[name].roles(recording.before).one("victim")
        assert recording.events[0].text.endswith(f"{victim} gets SIGKILL")


def test_a_recording_is_written_as_it_was_read():
    for path in FOLDER.glob("*.json"):
        text = path.read_text(encoding="utf-8")
        written = format_recording(parse_recording(text))
        assert json.loads(written) == json.loads(text), path.name


def test_the_first_format_has_no_routes_and_a_newer_one_is_refused():
    [old], [new] = recordings_of("stacked-quorum-is-lost"), recordings_of("nodes-host-is-paused")
    assert (old.format, old.before.routes) == (1, ())
    assert (new.format, new.before.routes) == (2, (1, 2, 3))
    with pytest.raises(ValueError, match="has format 3; expected at most 2"):
        parse_recording('{"format": 3}')


def test_gaps_failures_and_events_are_read():
    recording = recordings_of("stacked-host-with-leases-is-lost")[0]
    assert recording.before == Before(leader=1, manager=1, scheduler=1)
    assert recording.probe("reconcile").gaps == [Gap(1.5, 18.5)]
    assert recording.probe("reconcile").longest_gap == 17
    assert recording.probe("write@1").failures[SLOW] == Failure(69, 1.4, 39.7, 23.5)
    assert recording.probe("get@2") == Probe()
    assert recording.events_matching("balancer drops") == [(19.1, "the balancer drops api1")]


def test_the_answers_of_etcdctl_are_read():
    calls = recordings_of("stacked-replace-a-dead-member")[0].etcdctl_calls()
    assert [call.error for call in calls] == ["etcdserver: unhealthy cluster"] * 3 + [None] * 2
    assert calls[2][:4] == (6.4, "member remove 9987f7644c4ed758", 1, 0.1)


def test_a_new_recording_never_replaces_an_old_one(tmp_path):
    text = (FOLDER / "stacked-quorum-is-lost.json").read_text(encoding="utf-8")
    for name in ("lost", "lost", "lost", "lost-again"):
        unused_recording_path(tmp_path, name).write_text(text)
    assert len(load_recordings(tmp_path, "lost")) == 3
