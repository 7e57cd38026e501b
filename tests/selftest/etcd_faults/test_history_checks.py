"""Each promise of a real cluster can be seen to be broken."""

import gzip
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.support.clock import HANG_SECONDS, eventually
from wavetank.cli import main
from wavetank.selftest.etcd_faults.checker import check_history
from wavetank.selftest.etcd_faults.divergence import explain_divergence
from wavetank.selftest.etcd_faults.history import (
    HistoryLine,
    HistoryRecorder,
    entries_for_operation,
)


def recorded_history(name: str) -> list[HistoryLine]:
    path = Path(__file__).with_name("recorded") / f"etcd-3.5.1-{name}.jsonl.gz"
    return [json.loads(line) for line in gzip.decompress(path.read_bytes()).splitlines()]


def violated_guarantees(lines: list[HistoryLine]) -> list[str]:
    return [promise.name for promise in check_history(lines).promises if promise.broken]


def test_fault_free_history_violates_no_guarantee() -> None:
    assert violated_guarantees(recorded_history("fault-free")) == []


@pytest.mark.slow
def test_the_model_explains_the_write_that_a_real_member_has_lost() -> None:
    lines = recorded_history("issue-13766")
    assert {"etcd_stores_match_at_same_applied_index", "etcd_acknowledged_write_is_durable"} <= set(
        violated_guarantees(lines)
    )
    assert "the model reproduces this only with bug E1" in list(explain_divergence(lines))[1]
    unharmed = [line for line in lines if line["process"] != "faults"]
    assert "does not reproduce" in list(explain_divergence(unharmed))[1]


def _drop_prev_kv(said: Any) -> None:
    said["events"][0][2] = None


def _corrupt_mod_revision(said: Any) -> None:
    said["events"][0][1][3] = 2


def _is_late_update(said: Any) -> bool:
    kind, kv, before = said["events"][0]
    return bool(kind == "put" and before and kv[3] > 9)


CORRUPTED: dict[str, tuple[str, Callable[[Any], Any], Callable[[Any], Any]]] = {
    "etcd_watch_events_are_ordered": ("watch-events", _is_late_update, _corrupt_mod_revision),
    "etcd_watch_events_are_unique": (
        "watch-events",
        bool,
        lambda said: said["events"].append(said["events"][-1]),
    ),
    "etcd_watch_delivers_revisions_atomically": ("watch-events", _is_late_update, _drop_prev_kv),
    "etcd_watch_skips_no_event": ("watch-events", bool, lambda said: said["events"].clear()),
    "etcd_watch_progress_follows_its_events": (
        "watch-progress",
        bool,
        lambda said: said.update(revision=10_000),
    ),
    "etcd_lease_never_expires_early": ("lease-granted", bool, lambda said: said.update(ttl=60)),
    "etcd_lease_expires_on_time": ("calm", bool, lambda said: said.update(seconds=60)),
    "etcd_acknowledged_write_is_durable": (
        "written",
        bool,
        lambda said: said.update(value="other"),
    ),
    "serializable_reads_return_consistent_snapshot": (
        "found",
        lambda said: said["kvs"],
        lambda said: said["kvs"].clear(),
    ),
    "serializable_reads_are_monotonic": (
        "found",
        lambda said: said["start"],
        lambda said: said.update(revision=99),
    ),
    "etcd_stores_match_at_same_applied_index": ("stored", bool, lambda said: said.update(hash=1)),
}
"""By what it breaks: the kind of line, which of those, and what is done to what it says."""


@pytest.mark.slow
@pytest.mark.parametrize("name", CORRUPTED)
def test_one_corrupted_line_is_reported(name: str) -> None:
    kind, is_fit, corrupt = CORRUPTED[name]
    lines = recorded_history("fault-free")
    corrupt([said for _, said in entries_for_operation(lines, kind) if is_fit(said)][1])
    assert name in violated_guarantees(lines)


def test_another_kind_of_history_is_bad_input(tmp_path: Path) -> None:
    path = tmp_path / "other.jsonl"
    path.write_text('{"process": 0, "type": "invoke", "f": "read"}')
    assert main(["live", "--history", str(path)]) == 2


@pytest.fixture
def untimed_run(monkeypatch: pytest.MonkeyPatch) -> None:
    """A live run lasts until it has a fault and enough responses, and waits for the final state."""
    pytest.importorskip("aetcd", reason="no client of etcd: pip install aetcd")
    from wavetank.selftest.etcd_faults import run

    history, record = HistoryRecorder(), run._record_final_state

    def is_enough() -> bool:
        lines = list(history.lines)
        return any(e["f"] == "heal" for e in lines) and sum(e["type"] == "ok" for e in lines) > 10

    def record_patiently(*arguments: Any) -> None:
        monkeypatch.setattr("wavetank.selftest.etcd_faults.maintenance.TIMEOUT", HANG_SECONDS)
        monkeypatch.setattr("wavetank.selftest.etcd_faults.watchers.IDLE_TIMEOUT", HANG_SECONDS)
        record(*arguments)

    monkeypatch.setattr(run, "HistoryRecorder", lambda: history)
    monkeypatch.setattr(run, "_sleep_with_progress", lambda *_: eventually(is_enough))
    monkeypatch.setattr(run, "_record_final_state", record_patiently)
    monkeypatch.setattr(run, "RECOVERY_TIMEOUT", HANG_SECONDS)


@pytest.mark.costly
@pytest.mark.usefixtures("untimed_run")
def test_a_real_cluster_keeps_its_promises(wavetank: Callable[..., Any], tmp_path: Path) -> None:
    # No kill: now and then that does make a member of 3.5.1 lose a write.
    done = wavetank("live", "--faults", "isolate", "--format=json", "--save", str(tmp_path))
    if "no etcd" in done.stderr:
        pytest.skip(done.stderr)
    assert done.returncode == 0, done.stdout + done.stderr
    said = json.loads(done.stdout)
    assert said["requests"]["ok"] > 10
    assert said["faults"]["isolate"]
    again = wavetank("linearizable", said["saved"])
    assert again.returncode == 0, again.stdout
