"""The model's controllers decide what those of a real Kubernetes 1.20.2 have."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from wavetank.cli import main
from wavetank.selftest.conformance.controllers.decision_files import (
    read_cases,
    run_decision,
)
from wavetank.selftest.conformance.json_lines import find_recordings

OWN = Path(__file__).parent / "controllers"


@pytest.mark.parametrize("path", find_recordings(OWN), ids=lambda path: path.stem)
def test_controller_decisions_match_the_recording(path: Path) -> None:
    for outcome in map(run_decision, read_cases(path)):
        assert outcome.agrees, outcome.difference()


def test_a_difference_is_shown_and_counted(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    lines = (OWN / "deployment.jsonl").read_text(encoding="utf-8").splitlines()[:2]
    first = json.loads(lines[0])
    first["expected"]["replicas"] = {"rs0": 77}
    (tmp_path / "some.jsonl").write_text(f"{json.dumps(first)}\n{lines[1]}\n", encoding="utf-8")
    assert main(["conform", "controllers", str(tmp_path)]) == 1
    out = capsys.readouterr().out
    assert f"some.jsonl:1: deployment {first['id']}" in out
    assert '-  "rs0": 77' in out
    assert "1 of 2 decisions agree, 1 differ, " in out.splitlines()[-1]
    assert main(["conform", "controllers", str(tmp_path), "--format=json"]) == 1
    data = json.loads(capsys.readouterr().out)
    assert data["by_recording"][0]["in_what"] == {"replicas": 1}


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("", "some.jsonl: the file is empty"),
        ("{", "some.jsonl:1: invalid JSON"),
        ('{"input": {}}', "some.jsonl:1: expected an object with input and expected"),
        ('\n{"input": {"pots": 3}, "expected": {}}', "some.jsonl:2: unknown kind of decision"),
        (
            '{"input": {"mode": "rolling", "replicaSets": 5}, "expected": {}}',
            "some.jsonl:1: not a valid deployment case",
        ),
    ],
)
def test_invalid_recording_is_reported_with_its_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], text: str, complaint: str
) -> None:
    path = tmp_path / "some.jsonl"
    path.write_text(text, encoding="utf-8")
    assert main(["conform", "controllers", str(path)]) == 2
    assert complaint in capsys.readouterr().err


def test_directory_without_recordings_is_reported(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["conform", "controllers", str(tmp_path)]) == 2
    assert "no recordings in this directory" in capsys.readouterr().err
    assert main(["conform", "controllers", str(tmp_path / "none")]) == 2
    assert "none: No such file" in capsys.readouterr().err
