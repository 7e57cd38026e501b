"""What users once lost in the terminal: findings to an interrupt, files to a page."""

import json
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

import wavetank.cli.hunt
from tests.cli.regressions.terminal import ROOT, Printed, Wavetank, save_counterexample
from wavetank.cli import main
from wavetank.search.hunts.hunt import HuntProgress

# Nothing that is found is lost.


@contextmanager
def interrupted_while_shrinking(hunted: str) -> Iterator[Callable[[HuntProgress], None]]:
    """Ctrl-C at the first thing that shrinking has to say."""

    def update(now: HuntProgress) -> None:
        if now.doing.startswith("shrinking"):
            raise KeyboardInterrupt

    yield update


@pytest.mark.slow
def test_interrupt_while_shrinking_reports_and_saves(
    folder: Path, capsys: Printed, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(wavetank.cli.hunt, "hunt_progress_line", interrupted_while_shrinking)
    assert main(["hunt", "--defect", "R6", "--steps", "20000"]) == 1
    out = capsys.readouterr().out
    assert "held" not in out
    assert "no violation" not in out
    assert "raft_one_conf_change_at_a_time is violated" in out
    assert "may not be minimal (interrupted while shrinking)" in out
    assert out.splitlines()[-1].endswith("1 saved, interrupted)")
    (path,) = (folder / "traces").glob("*.json")
    assert main(["replay", str(path)]) == 1


@contextmanager
def terminated_while_shrinking(hunted: str) -> Iterator[Callable[[HuntProgress], None]]:
    """The time of a CI job is up at the first thing that shrinking has to say."""

    def update(now: HuntProgress) -> None:
        if now.doing.startswith("shrinking"):
            os.kill(os.getpid(), signal.SIGTERM)

    yield update


@pytest.mark.slow
def test_sigterm_while_shrinking_reports_and_saves(
    folder: Path, capsys: Printed, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = signal.signal(signal.SIGTERM, signal.SIG_DFL)
    try:
        monkeypatch.setattr(wavetank.cli.hunt, "hunt_progress_line", terminated_while_shrinking)
        assert main(["hunt", "--defect", "R6", "--steps", "20000"]) == 1
        assert signal.getsignal(signal.SIGTERM) is signal.SIG_DFL
    finally:
        signal.signal(signal.SIGTERM, before)
    assert capsys.readouterr().out.splitlines()[-1].endswith("1 saved, interrupted)")


@contextmanager
def interrupted_at_once(hunted: str) -> Iterator[Callable[[HuntProgress], None]]:
    """Ctrl-C before anything is found."""

    def update(now: HuntProgress) -> None:
        raise KeyboardInterrupt

    yield update


@pytest.mark.slow
def test_an_interrupt_before_anything_is_found_is_no_verdict(
    folder: Path, capsys: Printed, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(wavetank.cli.hunt, "hunt_progress_line", interrupted_at_once)
    assert main(["hunt", "--model", "raft", "--steps", "20000"]) == 130
    out = capsys.readouterr().out
    assert "held" not in out
    assert out.splitlines()[-1].startswith("INTERRUPTED: ")


@pytest.mark.slow
def test_unwritable_counterexample_is_still_reported(folder: Path, capsys: Printed) -> None:
    (folder / "traces").write_text("not a folder")
    assert main(["hunt", "--defect", "R3", "--steps", "5000"]) == 1
    printed = capsys.readouterr()
    assert "  1. " in printed.out
    assert printed.out.splitlines()[-1].endswith("0 saved)")
    assert "traces: cannot be a folder of traces: traces is a file" in printed.err
    assert "not saved: " in printed.err


def test_save_path_is_validated_before_the_hunt(folder: Path, capsys: Printed) -> None:
    (folder / "README.md").write_text("mine")
    assert main(["hunt", "--model", "raft", "--timeout", "10m", "--save", "README.md"]) == 2
    assert "--save README.md: cannot be a folder of traces" in capsys.readouterr().err
    assert main(["check", str(ROOT / "examples/port"), "--save", "README.md/x"]) == 2


@pytest.mark.slow
def test_a_budget_in_seconds_bounds_shrinking_too(folder: Path, capsys: Printed, timed_steps):
    assert main(["hunt", "--defect", "R6", "--timeout", "20s", "--format=json", "--no-save"]) == 1
    assert 20 <= json.loads(capsys.readouterr().out)["seconds"] < 21


@pytest.mark.costly
def test_the_command_that_is_printed_replays_from_any_folder(
    wavetank: Wavetank, tmp_path: Path
) -> None:
    shutil.copy(ROOT / "examples/own_invariant.py", tmp_path / "mine of old.py")
    found = wavetank("hunt", "--with", "mine of old.py", "--steps", "5000")
    (line,) = [each for each in found.stdout.splitlines() if "replay it: " in each]
    command = line.partition("replay it: wavetank ")[2]
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir()
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    typed = f"{sys.executable} -m wavetank {command}"
    done = subprocess.run(
        typed, shell=True, cwd=elsewhere, env=environment, capture_output=True, text=True
    )
    assert done.returncode == 1, done.stderr
    assert "still violated" in done.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    "given", ["./mine.py", "{here}/mine.py", "sub/../mine.py", "moved/mine.py"]
)
def test_extension_file_is_recognized_by_any_path_spelling(
    wavetank: Wavetank, tmp_path: Path, given: str
) -> None:
    shutil.copy(ROOT / "examples/own_invariant.py", tmp_path / "mine.py")
    for name in ("sub", "moved"):
        (tmp_path / name).mkdir()
    shutil.copy(tmp_path / "mine.py", tmp_path / "moved/mine.py")
    assert wavetank("hunt", "--with", "mine.py", "--steps", "5000").returncode == 1
    (path,) = (tmp_path / "traces").iterdir()
    again = wavetank("replay", str(path), "--with", given.format(here=tmp_path))
    assert again.returncode == 1, again.stderr


# A page replaces nothing.


@pytest.mark.slow
def test_html_report_never_overwrites_its_trace(folder: Path, capsys: Printed) -> None:
    path = save_counterexample(folder, capsys)
    before = path.read_bytes()
    assert main(["show", str(path), "-o", str(path)]) == 2
    assert "is the trace itself" in capsys.readouterr().err
    named_html = folder / "trace.html"
    shutil.copy(path, named_html)
    assert main(["show", str(named_html)]) == 0
    assert "trace-2.html: " in capsys.readouterr().out
    linked = folder / "link.html"
    linked.symlink_to(path)
    assert main(["show", str(path), "-o", str(linked)]) == 2
    assert path.read_bytes() == named_html.read_bytes() == before
    assert linked.is_symlink()


@pytest.mark.slow
def test_html_report_overwrites_only_html_reports(folder: Path, capsys: Printed) -> None:
    path = save_counterexample(folder, capsys)
    notes = folder / "notes.txt"
    notes.write_text("mine")
    assert main(["show", str(path), "-o", str(notes)]) == 2
    assert "was not written by wavetank" in capsys.readouterr().err
    assert notes.read_text() == "mine"
    assert main(["show", str(path), "-o", "page.html"]) == 0
    assert main(["show", str(path), "-o", "page.html"]) == 0


@pytest.mark.slow
def test_html_report_can_go_to_a_symlink_folder_or_device(folder: Path, capsys: Printed) -> None:
    path = save_counterexample(folder, capsys)
    (folder / "pages").mkdir()
    link = folder / "link.html"
    link.symlink_to(folder / "pages" / "target.html")
    assert main(["show", str(path), "-o", str(link)]) == 0
    assert link.is_symlink()
    assert (folder / "pages" / "target.html").read_text().startswith("<!doctype html>")
    assert main(["show", str(path), "-o", "pages"]) == 0
    assert (folder / "pages" / path.with_suffix(".html").name).exists()
    assert main(["show", str(path), "-o", "/dev/null"]) == 0
    assert Path("/dev/null").is_char_device()
