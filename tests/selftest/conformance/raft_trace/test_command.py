"""``conform trace``: exit codes, what is printed, and the JSON."""

from __future__ import annotations

import argparse
import json
from pathlib import Path

import pytest
from attrs import evolve

from wavetank.cli import conform_trace
from wavetank.core.errors import BadInput
from wavetank.selftest.conformance.raft_trace.record import Plan, record
from wavetank.selftest.conformance.raft_trace.write import as_lines


def run(*arguments: str) -> int:
    parser = argparse.ArgumentParser()
    conform_trace.register_command(parser.add_subparsers())
    options = parser.parse_args(["trace", *arguments])
    code: int = options.run(options)
    return code


@pytest.fixture
def good(tmp_path: Path) -> str:
    path = tmp_path / "good.ndjson"
    path.write_text(as_lines(record(Plan(seed=2))))
    return str(path)


@pytest.fixture
def bad(tmp_path: Path) -> str:
    events = list(record(Plan(seed=2)))
    at = next(n for n, event in enumerate(events) if event.name == "Commit")
    events[at] = evolve(events[at], commit=events[at].commit + 1)
    path = tmp_path / "bad.ndjson"
    path.write_text(as_lines(events))
    return str(path)


def test_valid_trace_is_explained(good: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(good) == 0
    (last,) = capsys.readouterr().out.splitlines()
    assert last.startswith(f"{good}: explained: ")
    assert " events, 5 nodes, at most " in last


def test_invalid_trace_is_not_explained(bad: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(bad) == 1
    lines = capsys.readouterr().out.splitlines()
    assert lines[0].startswith(f"{bad}:")
    assert lines[0].endswith("not explained: no candidate state logs this event")
    assert any("logged; possible:" in line for line in lines)
    assert lines[-1].startswith(f"{bad}: not explained: ")


def test_several_traces_end_with_a_summary_line(
    good: str, bad: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(good, bad) == 1
    last = capsys.readouterr().out.splitlines()[-1]
    assert last.startswith("2 traces: 1 explained, 1 not explained, 0 undecided; ")


@pytest.mark.slow
def test_json_output_describes_the_unexplained_event(
    good: str, bad: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(good, bad, "--format=json") == 1
    explained, refused = json.loads(capsys.readouterr().out)
    assert explained["outcome"] == "explained"
    assert explained["unexplained"] is None
    assert refused["outcome"] == "not explained"
    assert refused["unexplained"]["name"] == "Commit"
    assert refused["unexplained"]["possible"][0]["differences"]


def test_undecided_trace_is_reported(good: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(good, "--states", "1") == 3
    assert "undecided: " in capsys.readouterr().out


def test_bad_input(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "t.ndjson"
    path.write_text('{"event": {"name": "Ready"}}\n')
    with pytest.raises(BadInput, match=r"t\.ndjson:1: event has no field 'state'"):
        run(str(path))
    with pytest.raises(SystemExit, match="2"):
        run(str(path), "--max-inflight", "0")
    assert "--max-inflight: expected a whole number of at least 1" in capsys.readouterr().err


def test_unknown_events_are_rejected_or_counted(
    good: str, capsys: pytest.CaptureFixture[str]
) -> None:
    first, *rest = Path(good).read_text().splitlines()
    other = first.replace("InitState", "DiskFull")
    Path(good).write_text("\n".join((first, other, other, *rest)))
    with pytest.raises(BadInput, match=r":2: event.name: unknown value 'DiskFull'"):
        run(good)
    assert run(good, "--skip-unknown") == 0
    assert capsys.readouterr().err == "skipped unknown events: DiskFull 2\n"


def test_folder_argument_expands_to_its_traces(
    good: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(str(Path(good).parent)) == 0
    assert capsys.readouterr().out.startswith(f"{good}: explained: ")


@pytest.mark.slow
def test_snapshot_event_is_accepted_under_either_name(tmp_path: Path) -> None:
    named = tmp_path / "named.ndjson"
    often = (("compact", 3.0), ("change_conf", 5.0))
    lines = as_lines(record(Plan(seed=2, often=often))).splitlines()
    snapshots = [number for number, line in enumerate(lines) if '"MsgSnap"' in line]
    for number in snapshots:
        lines[number] = lines[number].replace("AppendEntriesRequest", "Snapshot")
    named.write_text("\n".join(lines))
    assert snapshots
    assert run(str(named)) == 0
