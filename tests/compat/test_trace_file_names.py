"""The file names that releases gave to the shipped traces still lead to those traces."""

import json
import shutil
from pathlib import Path

import pytest

from tests.compat.fixtures import RELEASES
from tests.support.apart import run_pytest_in_fork
from tests.support.shipped_traces import TRACES, shipped_traces
from wavetank.core.support.bundled_files import is_bundled, resolve_bundled
from wavetank.core.traces.trace_file import read_trace, save_trace, trace_name

OLD = "raft-R2-promises_are_durable-77306866.json"
NEW = "raft-R2-raft_syncs_before_acking_or_voting-77306866.json"
REPLACED = {"706ddda1", "f80adbaf", "f739c975", "2810a6fa", "f40f6895", "a28dce50"}
"""Digests of traces that a later release replaced with other steps."""


def identity(path):
    model, defect, _, digest = path.stem.split("-")
    return model, defect, digest


@pytest.fixture
def clone(tmp_path, monkeypatch):
    """A working directory with its own copy of one renamed trace."""
    (tmp_path / "traces").mkdir()
    shutil.copy(TRACES / NEW, tmp_path / "traces")
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.mark.slow
def test_every_released_name_resolves_to_the_trace_with_its_model_id_and_digest(clone):
    present = {identity(path): path for path in shipped_traces()}
    names = {Path(path).name for release in RELEASES for path in release.glob("traces/*.json")}
    kept = [Path("traces", name) for name in names if identity(Path(name))[2] not in REPLACED]
    assert len(kept) >= 189
    for path in kept:
        expected = present[identity(path)]
        assert resolve_bundled(path).name == expected.name
        assert resolve_bundled(TRACES / path.name) == expected


@pytest.mark.parametrize("name", [OLD, "raft-R2-promises_*.json", "raft-R2-promises*"])
def test_a_former_name_or_pattern_prefers_the_local_file(name, clone):
    assert resolve_bundled(Path("traces", name)) == Path("traces", NEW)
    assert not is_bundled(Path("traces", name))


@pytest.mark.parametrize(
    "name",
    [
        OLD.replace("77306866", "77306867"),
        OLD.replace("R2", "R3"),
        OLD.replace("promises_are_durable", "my_own_invariant"),
        "full-E1-nothing_vanishes*.json",  # four traces had such a name
        "raft-R2-*.json",
    ],
)
def test_another_name_is_not_resolved(name, clone):
    assert resolve_bundled(Path("traces", name)) == Path("traces", name)


def test_a_file_that_still_has_the_former_name_is_used(clone):
    shutil.copy(TRACES / NEW, clone / "traces" / OLD)
    assert resolve_bundled(Path("traces", OLD)) == Path("traces", OLD)


@pytest.mark.slow
def test_replay_and_show_take_a_former_name_outside_a_clone(wavetank, tmp_path):
    assert wavetank("replay", f"traces/{OLD}").returncode == 1
    assert wavetank("show", f"traces/{OLD}").returncode == 0
    assert (tmp_path / OLD).with_suffix(".html").exists()


def test_rebasing_by_a_former_name_updates_the_renamed_file(wavetank, clone):
    path = clone / "traces" / NEW
    fields = json.loads(path.read_text())
    stale = ["0" * 16] * len(fields["digests"])
    path.write_text(json.dumps(fields | {"digests": stale}))
    assert wavetank("replay", f"traces/{OLD}", "--rebase").returncode == 1
    assert list(path.parent.iterdir()) == [path]
    assert json.loads(path.read_text())["digests"] != stale


@pytest.mark.slow
def test_pytest_takes_a_former_name_and_shows_the_present_one(clone):
    result = run_pytest_in_fork(clone, "-v", f"traces/{OLD}")
    result.assert_outcomes(passed=2)
    assert f"{NEW}::R2_breaks_raft_syncs_before_acking_or_voting" in result.stdout.str()
    run_pytest_in_fork(clone, f"traces/{OLD}::without_R2_it_holds").assert_outcomes(passed=1)


@pytest.mark.parametrize(("prefix", "has_present_digest"), [(NEW, True), ("raft-R8-", False)])
def test_saving_a_shipped_trace_makes_no_second_copy(prefix, has_present_digest, tmp_path):
    path = Path(shutil.copy(shipped_traces(prefix)[0], tmp_path))
    trace = read_trace(path)
    assert (trace_name(trace) == path.stem) == has_present_digest
    assert save_trace(trace, tmp_path) == path
    assert list(tmp_path.iterdir()) == [path]
