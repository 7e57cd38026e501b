"""The torn-write scenario: where the log is cut, how runs are judged, and the real run."""

import json

import pytest

from tests.docs.output import assert_documented
from tests.support.real_programs import slow
from wavetank.cli import main
from wavetank.cli.live_torn_write import torn_write_verdict
from wavetank.programs.etcd.server import find_binary
from wavetank.selftest.etcd_faults import wal
from wavetank.selftest.etcd_faults.growing_cluster import Derailed, run_growing_cluster
from wavetank.selftest.etcd_faults.torn_write import (
    LARGE_VALUE,
    TornWriteRun,
    run_torn_write,
    wal_end_after_power_failure,
)


def wal_records(pattern):
    """E is a small entry, L the large one and S a hard state."""
    found, start = [], 1000
    for letter in pattern:
        end = start + (len(LARGE_VALUE) + 48 if letter == "L" else 40)
        found.append(wal.WalRecord(wal.HARD_STATE if letter == "S" else wal.ENTRY, start, end))
        start = end
    return found


def test_the_tear_is_inside_the_large_entry_and_the_control_keeps_the_hard_state():
    written = wal_records("SEEEEEEELSES")
    large, hard_state = written[8:10]
    tear = wal_end_after_power_failure(written, is_torn=True)
    assert large.start < tear < large.end and tear % wal.PAGE_BYTES == 0
    assert wal_end_after_power_failure(written, is_torn=False) == hard_state.end


@pytest.mark.parametrize("pattern", ["EEEESEEELS", "SELS", "EEEEEEEL", ""])
def test_a_catch_up_in_several_writes_is_not_cut(pattern):
    with pytest.raises(Derailed):
        wal_end_after_power_failure(wal_records(pattern), is_torn=True)


@pytest.mark.slow
def test_the_log_of_a_real_member_is_read_and_cut():
    with run_growing_cluster(find_binary()) as cluster:
        cluster.put(3, "large", LARGE_VALUE)
        cluster.kill(3)
        log = wal.find_wal(cluster.data_dir(3))
        before = wal.read_records(log)
        large = next(each for each in before if each.end - each.start > len(LARGE_VALUE))
        assert large.type == wal.ENTRY
        assert wal.HARD_STATE in {each.type for each in before}
        size = log.stat().st_size
        wal.zero_from_offset(log, wal.page_boundary_inside(large))
        assert wal.read_records(log) == before[: before.index(large) + 1]
        assert log.stat().st_size == size


ONE_LEADER = TornWriteRun(False, ((4, 1),))
TWO_LEADERS = TornWriteRun(True, ((4, 1), (4, 3)))
SILENT = TornWriteRun(True, ((4, 3), (5, 1)), silent=((3, "timeout"),))


@pytest.mark.parametrize(
    ("torn", "control", "code", "words"),
    [
        (TWO_LEADERS, ONE_LEADER, 1, "the control violated none"),
        (TornWriteRun(True, missing=((3, ("large",)),)), SILENT, 1, "the control is undecided"),
        (TWO_LEADERS, TWO_LEADERS, 1, "not shown to be the cause"),
        (SILENT, ONE_LEADER, 3, "could not be completed"),
        (ONE_LEADER, TornWriteRun(False, derailed="an election"), 3, "could not be completed"),
        (ONE_LEADER, ONE_LEADER, 0, "neither"),
    ],
)
def test_verdict_summarizes_the_runs(torn, control, code, words):
    found, summary = torn_write_verdict(torn, control)
    assert found == code
    assert words in summary


@slow
def test_the_torn_write_elects_two_leaders_and_the_control_does_not(capsys, monkeypatch):
    runs = {
        each: run_torn_write(find_binary(), lambda status: None, is_torn=each)
        for each in (True, False)
    }
    monkeypatch.setattr(
        "wavetank.cli.live_torn_write.run_torn_write", lambda *_, is_torn: runs[is_torn]
    )
    assert main(["live", "--scenario", "torn-write", "--format", "json"]) == 1
    torn, control = json.loads(capsys.readouterr().out)["runs"]
    assert "members 1 and 3 were both leader" in torn["violations"][0]
    assert (control["violations"], control["silent"], control["derailed"]) == ([], [], "")
    assert main(["live", "--scenario", "torn-write"]) == 1
    assert_documented(capsys.readouterr().out)
