"""The model matches recordings of a real control plane 1.34.3, and differences are reported."""

import json
from pathlib import Path

import pytest

from tests.selftest.conformance.known_differences import unexpected_differences
from wavetank.cli import main
from wavetank.model.apiserver.release import RELEASES
from wavetank.selftest.conformance.cluster.recording import read_scenarios
from wavetank.selftest.conformance.cluster.replay import first_difference
from wavetank.selftest.conformance.kubernetes.recording import read_recording
from wavetank.selftest.conformance.kubernetes.replay import replay_sequence

pytestmark = pytest.mark.slow

RECORDED = Path(__file__).with_name("recorded")


@pytest.fixture(scope="module")
def stories() -> dict:
    """The first twelve rounds of one story of each theme; `wavetank conform cluster` asks all."""
    every = sorted(
        read_scenarios(RECORDED / "stories_1.34.jsonl.gz"), key=lambda s: len(s["rounds"])
    )
    return {s["name"].partition("-")[0]: s | {"rounds": s["rounds"][:12]} for s in every}


@pytest.mark.costly
def test_model_matches_the_recorded_scenarios(stories: dict) -> None:
    assert {theme: found for theme, s in stories.items() if (found := first_difference(s))} == {}


@pytest.mark.parametrize(
    ("right", "wrong", "code", "said"),
    [
        ('"status.replicas": 2', '"status.replicas": 7', 1, "-ReplicaSet web: status.replicas = 7"),
        ('"POST", "ReplicaSet"', '"POST", "Ship"', 2, "story.jsonl:1: $.rounds[0]: expected"),
    ],
)
def test_invalid_or_differing_scenario_is_reported(
    stories, tmp_path, capsys, right, wrong, code, said
):
    (tmp_path / "story.jsonl").write_text(json.dumps(stories["replicas"]).replace(right, wrong))
    assert main(["conform", "cluster", str(tmp_path / "story.jsonl")]) == code
    assert said in "".join(capsys.readouterr())


@pytest.mark.costly
def test_webhooks_are_called_and_clients_warned_as_by_a_real_server() -> None:
    for sequence in read_recording(RECORDED / "requests_1.34.jsonl.gz"):
        if sequence.name.startswith(("webhooks", "warnings-31-1")):
            assert all(each.agrees for each in replay_sequence(sequence, RELEASES["1.34"]))


@pytest.mark.costly
def test_infrastructure_scenarios_match_the_recording() -> None:
    assert unexpected_differences("infrastructure_1.34", every=10) == []
