"""What users met in the terminal: each once ended in a traceback, a loss or a false green."""

import json
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

import wavetank.cli.hunt
from wavetank.cli import main
from wavetank.hunts.hunt import Progress

HERE = Path(__file__).parent
ROOT = HERE.parents[1]
MANIFESTS = HERE / "manifests"

Printed = pytest.CaptureFixture[str]
Wavetank = Callable[..., Any]


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty folder, in which the command runs."""
    monkeypatch.chdir(tmp_path)
    return tmp_path


def saved(folder: Path, capsys: Printed, defect: str = "R3") -> Path:
    """A counterexample, saved."""
    assert main(["hunt", "--defect", defect, "--budget", "5000"]) == 1
    capsys.readouterr()
    (path,) = (folder / "traces").iterdir()
    return path


# Nothing that is found is lost.


@contextmanager
def interrupted_while_shrinking(hunted: str) -> Iterator[Callable[[Progress], None]]:
    """Ctrl-C at the first thing that shrinking has to say."""

    def update(now: Progress) -> None:
        if now.doing.startswith("shrinking"):
            raise KeyboardInterrupt

    yield update


def test_an_interrupt_while_shrinking_tells_and_saves(
    folder: Path, capsys: Printed, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(wavetank.cli.hunt, "progress", interrupted_while_shrinking)
    assert main(["hunt", "--defect", "R6", "--budget", "20000"]) == 1
    out = capsys.readouterr().out
    assert "held" not in out
    assert "no violation" not in out
    assert "one_change_at_a_time is broken" in out
    assert "not as short as it can be, interrupted while shrinking" in out
    assert out.splitlines()[-1].endswith("1 saved, interrupted")
    (path,) = (folder / "traces").iterdir()
    assert main(["replay", str(path)]) == 1


@contextmanager
def terminated_while_shrinking(hunted: str) -> Iterator[Callable[[Progress], None]]:
    """The time of a CI job is up at the first thing that shrinking has to say."""

    def update(now: Progress) -> None:
        if now.doing.startswith("shrinking"):
            os.kill(os.getpid(), signal.SIGTERM)

    yield update


def test_the_end_of_a_job_while_shrinking_tells_and_saves(
    folder: Path, capsys: Printed, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = signal.signal(signal.SIGTERM, signal.SIG_DFL)
    try:
        monkeypatch.setattr(wavetank.cli.hunt, "progress", terminated_while_shrinking)
        assert main(["hunt", "--defect", "R6", "--budget", "20000"]) == 1
        assert signal.getsignal(signal.SIGTERM) is signal.SIG_DFL
    finally:
        signal.signal(signal.SIGTERM, before)
    assert capsys.readouterr().out.splitlines()[-1].endswith("1 saved, interrupted")


@contextmanager
def interrupted_at_once(hunted: str) -> Iterator[Callable[[Progress], None]]:
    """Ctrl-C before anything is found."""

    def update(now: Progress) -> None:
        raise KeyboardInterrupt

    yield update


def test_an_interrupt_before_anything_is_found_is_no_verdict(
    folder: Path, capsys: Printed, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(wavetank.cli.hunt, "progress", interrupted_at_once)
    assert main(["hunt", "--world", "raft", "--budget", "20000"]) == 130
    out = capsys.readouterr().out
    assert "held" not in out
    assert "interrupted: " in out


def test_a_counterexample_that_cannot_be_written_is_told_all_the_same(
    folder: Path, capsys: Printed
) -> None:
    (folder / "traces").write_text("not a folder")
    assert main(["hunt", "--defect", "R3", "--budget", "5000"]) == 1
    told = capsys.readouterr()
    assert "  1. " in told.out
    assert told.out.splitlines()[-1].endswith("0 saved")
    assert "traces: cannot be a folder of traces: traces is a file" in told.err
    assert "not saved: " in told.err


def test_where_to_save_is_tried_before_the_hunt(folder: Path, capsys: Printed) -> None:
    (folder / "README.md").write_text("mine")
    assert main(["hunt", "--world", "raft", "--budget", "10m", "--save", "README.md"]) == 2
    assert "--save README.md: cannot be a folder of traces" in capsys.readouterr().err
    assert main(["check", str(ROOT / "examples/port"), "--save", "README.md/x"]) == 2


def test_a_budget_in_seconds_bounds_shrinking_too(folder: Path, capsys: Printed) -> None:
    assert main(["hunt", "--defect", "E5", "--budget", "4s", "--json", "--no-save"]) in (1, 3)
    assert json.loads(capsys.readouterr().out)["seconds"] < 12


def test_the_command_that_is_printed_replays_from_any_folder(
    wavetank: Wavetank, tmp_path: Path
) -> None:
    shutil.copy(ROOT / "examples/own_invariant.py", tmp_path / "mine of old.py")
    found = wavetank("hunt", "--with", "mine of old.py", "--budget", "5000")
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
    assert "still broken" in done.stdout


@pytest.mark.parametrize(
    "given", ["./mine.py", "{here}/mine.py", "sub/../mine.py", "moved/mine.py"]
)
def test_a_users_file_is_known_again_however_it_is_written(
    wavetank: Wavetank, tmp_path: Path, given: str
) -> None:
    shutil.copy(ROOT / "examples/own_invariant.py", tmp_path / "mine.py")
    for name in ("sub", "moved"):
        (tmp_path / name).mkdir()
    shutil.copy(tmp_path / "mine.py", tmp_path / "moved/mine.py")
    assert wavetank("hunt", "--with", "mine.py", "--budget", "5000").returncode == 1
    (path,) = (tmp_path / "traces").iterdir()
    again = wavetank("replay", str(path), "--with", given.format(here=tmp_path))
    assert again.returncode == 1, again.stderr


# A page replaces nothing.


def test_a_page_is_never_written_over_its_trace(folder: Path, capsys: Printed) -> None:
    path = saved(folder, capsys)
    before = path.read_bytes()
    assert main(["show", str(path), "-o", str(path)]) == 2
    assert "is the trace itself" in capsys.readouterr().err
    named_html = folder / "trace.html"
    shutil.copy(path, named_html)
    assert main(["show", str(named_html)]) == 2
    linked = folder / "link.html"
    linked.symlink_to(path)
    assert main(["show", str(path), "-o", str(linked)]) == 2
    assert path.read_bytes() == named_html.read_bytes() == before
    assert linked.is_symlink()


def test_a_page_replaces_a_page_and_no_other_file(folder: Path, capsys: Printed) -> None:
    path = saved(folder, capsys)
    notes = folder / "notes.txt"
    notes.write_text("mine")
    assert main(["show", str(path), "-o", str(notes)]) == 2
    assert "no page that wavetank has written" in capsys.readouterr().err
    assert notes.read_text() == "mine"
    assert main(["show", str(path), "-o", "page.html"]) == 0
    assert main(["show", str(path), "-o", "page.html"]) == 0


def test_a_page_goes_through_a_link_into_a_folder_and_through_a_device(
    folder: Path, capsys: Printed
) -> None:
    path = saved(folder, capsys)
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


# What was not looked at is not called good.


@pytest.mark.parametrize("command", ["check", "feasible"])
@pytest.mark.parametrize("text", ["", "\n", "# a chart that failed\n---\n"])
def test_nothing_at_all_is_bad_input(wavetank: Wavetank, command: str, text: str) -> None:
    done = wavetank(command, "-", text=text)
    assert done.returncode == 2
    assert "standard input: no manifests" in done.stderr


@pytest.mark.parametrize("name", ["01_empty", "02_only_comments"])
def test_so_is_a_file_of_nothing(name: str, capsys: Printed) -> None:
    assert main(["check", str(MANIFESTS / f"{name}.yaml")]) == 2


def test_workloads_that_are_not_run_are_no_green(tmp_path: Path, capsys: Printed) -> None:
    old = {"apiVersion": "v1beta3", "kind": "ReplicationController", "metadata": {"name": "old"}}
    path = tmp_path / "old.json"
    path.write_text(json.dumps(old))
    web = str(MANIFESTS / "58_only_statefulset_and_daemonset.yaml")
    assert main(["check", str(path), web, "--budget", "100", "--no-save"]) == 3
    assert "kinds: ReplicationController (1)" in capsys.readouterr().out


def test_a_defect_that_is_not_found_is_missed(folder: Path, capsys: Printed) -> None:
    assert main(["hunt", "--defect", "E10", "--budget", "200"]) == 3
    out = capsys.readouterr().out
    assert "E10 is put back and was not found" in out
    assert "held" not in out


# No traceback, and 1 is a counterexample only.


@pytest.mark.parametrize("name", ["br[/x]/t.json", "[red]t.json", ":ship:.json"])
def test_names_are_not_read_as_markup(folder: Path, capsys: Printed, name: str) -> None:
    path = saved(folder, capsys)
    (folder / name).parent.mkdir(exist_ok=True, parents=True)
    shutil.copy(path, folder / name)
    assert main(["replay", name]) == 1
    assert f"{name}: still broken" in capsys.readouterr().out
    shutil.move(folder / name, folder / "t.json")
    assert main(["replay", name]) == 2
    assert name in capsys.readouterr().err


def test_evidence_is_not_read_as_markup(wavetank: Wavetank, tmp_path: Path) -> None:
    own = ("--with", str(HERE / "extensions" / "markup_evidence.py"))
    hunt = ("hunt", "--world", "raft", "--invariant", "brackets_are_shown", "--budget", "5000")
    assert wavetank(*hunt, *own).returncode == 1
    (path,) = (tmp_path / "traces").iterdir()
    last = wavetank("replay", str(path), *own).stdout.splitlines()[-1]
    assert "has [terms 2] and [/x]" in last


def test_names_of_objects_are_not_read_as_markup(capsys: Printed) -> None:
    ships = str(ROOT / "examples" / "port" / "ships.yaml")
    assert main(["feasible", str(MANIFESTS / "51_markup.yaml"), ships]) in (0, 2)
    assert "Traceback" not in capsys.readouterr().err


@pytest.mark.parametrize("command", ["check", "feasible"])
def test_standard_input_that_is_no_text_is_bad_input(command: str) -> None:
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "LC_ALL": "C", "PYTHONUTF8": "0"}
    done = subprocess.run(
        [sys.executable, "-m", "wavetank", command, "-"],
        input=b"\xff\xfe",
        env=environment,
        capture_output=True,
    )
    assert done.returncode == 2
    assert b"standard input: not UTF-8 text" in done.stderr


@pytest.mark.parametrize("seconds", ["nan", "inf", "-1", "0", "1e30"])
def test_a_time_limit_is_a_number_of_seconds(seconds: str, capsys: Printed) -> None:
    port = str(ROOT / "examples" / "port")
    assert main(["feasible", port, f"--timeout={seconds}"]) == 2
    assert "expected seconds above 0" in capsys.readouterr().err


LONG = "w" * 5000


@pytest.mark.parametrize(
    "arguments",
    [
        ["hunt", "--world", LONG],
        ["hunt", "--defect", LONG],
        ["hunt", "--invariant", LONG],
        ["hunt", "--world", f"a/{LONG}"],
        ["check", LONG],
        ["replay", LONG],
        ["show", LONG],
        [LONG],
        ["hunt", f"--{LONG}"],
        ["hunt", "--world", "a\0b"],
        ["replay", "a\0b"],
        ["check", "a\0b"],
        ["hunt", "--save", "a\0b"],
        ["hunt", "--with", "a\0b.py"],
        ["hunt", "--with", f"{LONG}.py"],
    ],
    ids=range(15),
)
def test_a_very_long_or_impossible_name_is_bad_input(
    folder: Path, capsys: Printed, arguments: list[str]
) -> None:
    assert main([*arguments, *(["--budget", "10"] if arguments[0] == "hunt" else [])]) == 2
    err = capsys.readouterr().err
    assert err.count("\n") == 1
    assert len(err) < 6000


def test_the_end_of_input_ends_the_waiting(
    folder: Path, capsys: Printed, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = saved(folder, capsys)

    class Keyboard:
        def isatty(self) -> bool:
            return True

        def readline(self, *_: object) -> str:
            return ""

    monkeypatch.setattr(sys, "stdin", Keyboard())
    assert main(["replay", str(path), "--step"]) == 1
    assert "still broken" in capsys.readouterr().out


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="a device of Linux")
@pytest.mark.parametrize("arguments", ["worlds", "worlds --json", "invariants"])
def test_a_full_device_is_one_line_and_no_verdict(arguments: str) -> None:
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    with Path("/dev/full").open("w") as full:
        done = subprocess.run(
            [sys.executable, "-m", "wavetank", *arguments.split()],
            env=environment,
            stdout=full,
            stderr=subprocess.PIPE,
            text=True,
        )
    assert done.returncode == 70
    assert done.stderr == "wavetank: the output cannot be written: No space left on device\n"


def test_a_crash_is_one_line_that_says_how_to_report_it(
    folder: Path, capsys: Printed, monkeypatch: pytest.MonkeyPatch
) -> None:
    def broken(*_: object, **__: object) -> None:
        raise KeyError("who knows")

    monkeypatch.setattr(wavetank.cli.hunt, "report", broken)
    assert main(["hunt", "--world", "raft", "--budget", "10"]) == 70
    err = capsys.readouterr().err
    assert err.count("\n") == 1
    assert "KeyError: 'who knows'" in err
    assert "WAVETANK_TRACEBACK=1" in err


OWN_FAULTY = """
from wavetank.own import always

@always("raft", source="us")
def nothing(group):
    '''Nothing.'''
    if group.members[1].memory is not None and group.node(1).term > 0:
        yield str(1 / 0)
"""


def test_a_users_invariant_that_throws_is_told_with_its_line(
    wavetank: Wavetank, tmp_path: Path
) -> None:
    (tmp_path / "mine.py").write_text(OWN_FAULTY)
    done = wavetank("hunt", "--with", "mine.py", "--budget", "500", "--no-save")
    assert done.returncode == 2, done.stdout
    assert "mine.py:8: ZeroDivisionError: division by zero" in done.stderr


# The command line helps.


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["hunt", "--defect", "R99"], "did you mean 'R9'"),
        (["hunt", "--bugdet", "10"], "wavetank hunt: unknown argument '--bugdet'; did you mean"),
        (["conform", "raft", ".", "--jsno"], "wavetank conform raft: unknown argument '--jsno'"),
        (["hunt", "--tour", "--defect", "R3"], "--tour hunts every world .* without --defect"),
        (["hunt", "--world", "no/such/place"], "no/such/place: no such file or directory"),
        (
            ["hunt", "--world", "raft", "--invariant", "rollout_completes"],
            "is not of the raft world, but of kube, network and full",
        ),
    ],
)
def test_a_mistake_is_told_with_what_would_be_right(
    folder: Path, capsys: Printed, arguments: list[str], said: str
) -> None:
    import re

    assert main(arguments) == 2
    assert re.search(said, capsys.readouterr().err)


def test_an_invariant_alone_chooses_the_world_that_has_it(folder: Path, capsys: Printed) -> None:
    main(["hunt", "--invariant", "rollout_completes", "--budget", "50"])
    assert "kube, clean" in capsys.readouterr().out.splitlines()[-1]


def test_the_version_is_told(capsys: Printed) -> None:
    with pytest.raises(SystemExit) as done:
        main(["--version"])
    assert done.value.code == 0
    assert capsys.readouterr().out == f"wavetank {wavetank.__version__}\n"


def test_actions_have_one_name_in_every_output(folder: Path, capsys: Printed) -> None:
    main(["hunt", "--world", "raft", "--budget", "50", "--json"])
    hunted = json.loads(capsys.readouterr().out)["actions"]
    main(["worlds", "--json"])
    raft = next(row for row in json.loads(capsys.readouterr().out) if row["world"] == "raft")
    assert set(hunted) <= {*raft["actions"], *raft["faults"]}
