"""``wavetank replay`` prints the steps that matter; ``--verbose`` prints all of them."""

import json

import pytest

from tests.support.shipped_traces import shipped_traces
from wavetank.cli import main

pytestmark = pytest.mark.slow


def replay_output(capsys, path, *options):
    assert main(["replay", str(path), *options]) == 1
    return capsys.readouterr().out


@pytest.mark.parametrize("prefix", ["raft-R31-", "full-R3-", "kube-B1-", "kube-C7-"])
def test_default_replay_output_fits_one_screen(prefix, capsys):
    out = replay_output(capsys, shipped_traces(prefix)[0])
    assert len(out.splitlines()) <= 26
    assert "first difference, step " in out


def test_replay_shows_the_fault_and_the_stale_cache(capsys):
    out = replay_output(capsys, shipped_traces("kube-B1-")[0])
    assert "[fault: break_watch]" in out
    assert "reconciles web-1 from a stale cache" in out


def test_verbose_prints_every_step_and_change(capsys):
    out = replay_output(capsys, shipped_traces("raft-R31-")[0], "--verbose")
    assert all(f"{number:>3}. " in out for number in range(1, 56))
    assert "role: follower -> candidate" in out


def test_evidence_comes_from_the_current_run(capsys, tmp_path):
    saved = json.loads(shipped_traces("kube-B1-")[0].read_text())
    (tmp_path / "t.json").write_text(json.dumps(saved | {"evidence": ["outdated text"]}))
    out = replay_output(capsys, tmp_path / "t.json")
    assert "outdated text" not in out
    assert "default/web-1-3" in out
