"""``wavetank linearizable``: the verdict, and the answers that cannot all be right."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from wavetank.cli import main
from wavetank.core.histories.jepsen import read_history
from wavetank.invariants.histories.conflict import find_minimal_conflict

STALE = """\
{"process": 0, "type": "invoke", "f": "write", "value": 1}
{"process": 0, "type": "ok", "f": "write", "value": 1}
{"process": 1, "type": "invoke", "f": "read"}
{"process": 1, "type": "ok", "f": "read", "value": 1}
{"process": 0, "type": "invoke", "f": "write", "value": 2}
{"process": 0, "type": "ok", "f": "write", "value": 2}
{"process": 1, "type": "invoke", "f": "read"}
{"process": 1, "type": "ok", "f": "read", "value": 1}
"""


@pytest.fixture
def stale(tmp_path: Path) -> Path:
    path = tmp_path / "stale.jsonl"
    path.write_text(STALE)
    return path


def test_a_stale_read_is_shown_with_the_write_that_it_misses(
    stale: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["linearizable", str(stale)]) == 1
    first, _, *drawn = capsys.readouterr().out.splitlines()
    assert first.startswith(f"{stale}: not linearizable (4 operations, ")
    assert drawn == [
        "    |--|               process 1: read -> 1",
        "          |--|         process 0: write 2",
        "                |--|   process 1: read -> 1",
    ]


def test_reported_contradiction_is_minimal(stale: Path) -> None:
    """Had nobody read 1 before, that write might have come late."""
    history = read_history(stale)
    found = find_minimal_conflict(history.operations, history.specification)
    assert [(each.called, each.returned) for each in found] == [(3, 4), (5, 6), (7, 8)]


def test_linearizable_history_has_a_witness(
    stale: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    stale.write_text("".join(STALE.splitlines(keepends=True)[:6]))
    assert main(["linearizable", str(stale), "--format=json"]) == 0
    (data,) = json.loads(capsys.readouterr().out)
    assert [each["request"] for each in data["witness"]] == [
        ["write", "1"],
        ["read"],
        ["write", "2"],
    ]
    assert data["contradiction"] == []


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("[1]", "line 1: expected a Jepsen log line"),
        ('{"process": 0', "line 1: invalid JSON"),
        ('{"process": 0, "type": "invoke"}', "line 1: f: expected a string or a whole number"),
    ],
)
def test_invalid_history_is_reported(
    line: str, expected: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "h.jsonl"
    path.write_text(line)
    assert main(["linearizable", str(path)]) == 2
    assert expected in capsys.readouterr().err


def test_a_json_array_with_a_nemesis_is_the_same_history(stale: Path, tmp_path: Path) -> None:
    nemesis = {"process": "nemesis", "type": "invoke", "f": "start"}
    array = tmp_path / "history.json"
    array.write_text(json.dumps([*map(json.loads, STALE.splitlines()), nemesis], indent=2))
    assert read_history(array) == read_history(stale)


def test_an_empty_file_in_a_folder_is_skipped_with_a_warning(stale, capsys):
    stale.with_name("empty.log").touch()
    assert main(["linearizable", str(stale.parent)]) == 1
    printed = capsys.readouterr()
    assert "empty.log: skipped" in printed.err.replace("\n", "")
    assert "stale.jsonl" in printed.out
    assert main(["linearizable", str(stale.with_name("empty.log"))]) == 2
