"""The API server answers recorded requests as a real kube-apiserver has."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.external_data import skip_unless_exists
from tests.support.paths import SHARED
from wavetank.cli import main
from wavetank.model.apiserver.release import CURRENT_RELEASE, RELEASES, V1_20
from wavetank.selftest.conformance.kubernetes.http_replay import serve_api_server
from wavetank.selftest.conformance.kubernetes.recording import RequestSequence, read_recording
from wavetank.selftest.conformance.kubernetes.replay import replay_sequence

REQUESTS = Path(__file__).parent / "requests"
OWN = REQUESTS / "kubernetes_1.20.jsonl"
REASONED = REQUESTS / "reasoned_1.36.jsonl"
SAMPLE = REQUESTS / "recorded_1.20_and_1.34.jsonl.gz"
PUBLIC = SHARED / "conformance/kubernetes/apiserver/requests.jsonl.gz"


@pytest.mark.parametrize("sequence", tuple(read_recording(OWN)), ids=lambda each: each.name)
def test_sequence_responses_match_the_recording(sequence: RequestSequence) -> None:
    for outcome in replay_sequence(sequence):
        assert outcome.agrees, outcome.difference()


@pytest.mark.parametrize("sequence", tuple(read_recording(REASONED)), ids=lambda each: each.name)
def test_unrecorded_requests_match_the_upstream_source(sequence: RequestSequence) -> None:
    for outcome in replay_sequence(sequence, CURRENT_RELEASE):
        assert outcome.agrees, outcome.difference()


@pytest.mark.costly
@pytest.mark.parametrize("sequence", tuple(read_recording(SAMPLE)), ids=lambda each: each.name)
def test_recorder_requests_match_the_recording(sequence: RequestSequence) -> None:
    if sequence.name.startswith("rules"):
        pytest.importorskip("cel", reason="pip install 'wavetank[cel]'")
    for outcome in replay_sequence(sequence, RELEASES[sequence.release]):
        assert outcome.agrees, outcome.difference()


def test_a_recording_is_never_written_over(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["conform", "apiserver", str(OWN), "--record", "kube-apiserver"]) == 2
    assert "needs exactly one new file" in capsys.readouterr().err


@pytest.mark.slow
def test_http_responses_match_in_process_responses() -> None:
    sequence = next(iter(read_recording(OWN)))
    with serve_api_server(V1_20) as server:
        outcomes = replay_sequence(sequence, V1_20, server)
    assert outcomes == replay_sequence(sequence)
    assert {"create", "watch"} <= {outcome.verb for outcome in outcomes}


@pytest.mark.costly
@skip_unless_exists(PUBLIC)
def test_all_sequences_match_their_recordings() -> None:
    outcomes = [each for sequence in read_recording(PUBLIC) for each in replay_sequence(sequence)]
    differing = [each.difference() for each in outcomes if not each.agrees]
    assert len(outcomes) > 7000
    assert not differing, "\n".join(differing[:5])


def test_a_difference_is_shown_and_counted(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    first = json.loads(OWN.read_text(encoding="utf-8").splitlines()[0])
    first["steps"][0]["response"]["body"]["status"]["phase"] = "Terminating"
    changed = tmp_path / "changed.jsonl"
    changed.write_text(json.dumps(first), encoding="utf-8")
    assert main(["conform", "apiserver", str(changed)]) == 1
    out = capsys.readouterr().out
    assert '-   "phase": "Terminating"\n+   "phase": "Active"' in out
    assert "12 of 13 requests in 1 sequence agree, 1 differ, " in out.splitlines()[-1]
    assert main(["conform", "apiserver", str(changed), "--format=json"]) == 1
    data = json.loads(capsys.readouterr().out)
    assert (data["requests"], data["differ"]) == (13, 1)
    assert data["differences"][0]["verb"] == "create"


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("", "the file is empty"),
        ("{", ":1: invalid JSON"),
        ("[]", ":1: $: expected an object, found a list"),
        ('{"steps": [{}]}', "steps[0] has no field 'request'"),
        ('{"steps": [{"request": {}, "response": {}}]}', "steps[0].request has no field 'method'"),
    ],
)
def test_invalid_recording_is_reported_with_its_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], text: str, complaint: str
) -> None:
    path = tmp_path / "some.jsonl"
    path.write_text(text, encoding="utf-8")
    assert main(["conform", "apiserver", str(path)]) == 2
    assert complaint in capsys.readouterr().err
