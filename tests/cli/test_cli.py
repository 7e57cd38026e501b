"""The command line: what it says, its exit codes, and that it writes nothing on bad input."""

import json
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.support.apart import ProcessResult
from tests.support.paths import ROOT
from wavetank.cli import COMMANDS, main
from wavetank.core.errors import BadInput
from wavetank.search.hunts.request import HuntRequest


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty folder, in which the command runs."""
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.fixture
def trace(folder: Path, capsys: pytest.CaptureFixture[str]) -> Path:
    """A saved counterexample of R3."""
    main(["hunt", "--defect", "R3", "--steps", "5000"])
    capsys.readouterr()
    (saved,) = (folder / "traces").glob("*.json")
    return saved


@pytest.mark.slow
def test_defect_is_found_reported_and_saved(
    folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["hunt", "--defect", "r3", "--steps", "5000", "--seed", "4"]) == 1
    lines = capsys.readouterr().out.splitlines()
    assert lines[1].endswith(" is violated:")
    first = next(n for n, line in enumerate(lines) if line.strip().startswith("1. "))
    assert lines[first - 1].startswith("  Configuration: model raft")
    assert lines[-1].startswith("FAILED: 1 counterexample (model raft, injected bug R3; ")
    assert "seed 4" in lines[-1]
    (saved,) = (folder / "traces").glob("*.json")
    assert saved.name.startswith("raft-R3-")
    assert any(str(saved.relative_to(folder)) in line for line in lines)


@pytest.mark.slow
def test_clean_hunt_exits_0_and_reports_coverage(
    folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["hunt", "--model", "raft", "--steps", "300"]) == 0
    assert "no violation found" in capsys.readouterr().out.splitlines()[-1]
    assert not (folder / "traces").exists()


@pytest.mark.slow
def test_no_save_saves_nothing(folder: Path) -> None:
    assert main(["hunt", "--defect", "R3", "--steps", "5000", "--no-save"]) == 1
    assert not list(folder.iterdir())


@pytest.mark.slow
def test_the_same_seed_is_the_same_hunt(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    hunt = ["hunt", "--defect", "R3", "--steps", "5000", "--no-save", "--format=json"]
    found = []
    for _ in range(2):
        main(hunt)
        result = json.loads(capsys.readouterr().out)
        del result["seconds"]
        found.append(result)
    assert found[0] == found[1]
    assert found[0]["counterexamples"][0]["story"]


BAD = {
    "unknown command": (["hutn"], "unknown command 'hutn'; did you mean 'hunt'"),
    "unknown model": (["hunt", "--model", "rafft"], "unknown model 'rafft'; did you mean 'raft'"),
    "unknown defect": (["hunt", "--defect", "R33"], "unknown defect 'R33'; did you mean"),
    "unknown invariant": (
        ["hunt", "--model", "raft", "--invariant", "leader_completness"],
        "did you mean 'leader_completeness'",
    ),
    "defect of another model": (
        ["hunt", "--model", "kube", "--defect", "R3"],
        "defect R3 needs the raft model, not kube",
    ),
    "bad timeout": (["hunt", "--timeout", "fast"], "--timeout: expected a duration above 0"),
    "no steps": (["hunt", "--steps", "0"], "--steps: expected a whole number of at least 1"),
    "no findings": (["hunt", "--findings", "0"], "expected a whole number of at least 1"),
    "absent file": (["replay", "traces/none.json"], "traces/none.json: cannot be read"),
    "absent extension": (["hunt", "--with", "mine.py"], "mine.py: no such file"),
    "absent module": (["hunt", "--with", "no_such_thing"], "no such module"),
}


@pytest.mark.parametrize("arguments, said", BAD.values(), ids=BAD)
def test_bad_input_is_one_message_exit_code_2_and_nothing_written(
    folder: Path, capsys: pytest.CaptureFixture[str], arguments: list[str], said: str
) -> None:
    assert main(arguments) == 2
    captured = capsys.readouterr()
    assert said in captured.err
    assert captured.err.count("\n") == 1
    assert captured.out == ""
    assert not list(folder.iterdir())


@pytest.mark.parametrize("broken, line", [("def f(:", 1), ("x = 1\nimport absent_thing", 2)])
def test_an_extension_that_cannot_be_imported_is_named_with_its_line(
    folder: Path, capsys: pytest.CaptureFixture[str], broken: str, line: int
) -> None:
    mine = folder / "mine.py"
    mine.write_text(broken)
    assert main(["hunt", "--with", "mine.py"]) == 2
    assert f"mine.py:{line}: cannot be imported: " in capsys.readouterr().err


@pytest.mark.slow
def test_replay_prints_each_step_with_its_changes(
    trace: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["replay", str(trace), "--verbose"]) == 1
    out = capsys.readouterr().out
    assert "Injected bug R3 (append-ack-before-sync)" in out
    assert "  1. the election timer of member " in out
    assert "role: follower -> candidate" in out
    assert "without R3: the invariant holds" in out
    assert "still violated" in out.splitlines()[-1]


@pytest.mark.slow
def test_replay_json_output(trace: Path, capsys: pytest.CaptureFixture[str]) -> None:
    main(["replay", str(trace), "--format=json"])
    outcome = json.loads(capsys.readouterr().out)
    assert (outcome["outcome"], outcome["drifted"]) == ("same", None)


@pytest.mark.slow
def test_disabled_step_is_explained_and_rebase_repairs_the_trace(
    trace: Path, folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    parts = json.loads(trace.read_text())
    parts["actions"].insert(1, {"do": "restart", "member": 1})
    parts["digests"] = []
    stale = folder / "stale.json"
    stale.write_text(json.dumps(parts))
    assert main(["replay", str(stale)]) == 1
    assert "no longer possible, first step 2: member 1 restarts" in capsys.readouterr().out
    assert main(["replay", str(stale), "--rebase"]) == 1
    assert "rebased to " in capsys.readouterr().out
    assert stale.exists()


@pytest.mark.slow
def test_show_writes_one_page_beside_the_trace(
    trace: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["show", str(trace)]) == 0
    assert trace.with_suffix(".html").read_text().startswith("<!doctype html>")


@pytest.mark.slow
def test_shrink_reports_an_already_minimal_trace(
    trace: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["shrink", str(trace)]) == 1
    assert "already minimal" in capsys.readouterr().out.splitlines()[-1]


@pytest.mark.slow
@pytest.mark.parametrize("command", ["models", "invariants", "defects"])
def test_listings_print_as_tables_and_json(
    command: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main([command]) == 0
    last = capsys.readouterr().out.splitlines()[-1]
    assert main([command, "--format=json"]) == 0
    rows = json.loads(capsys.readouterr().out)
    assert last.startswith(f"{len(rows)} {command}; ")
    assert rows


@pytest.mark.parametrize("command", COMMANDS)
def test_every_command_has_help(command: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as done:
        main([command, "--help"])
    assert done.value.code == 0
    assert f"wavetank {command}" in capsys.readouterr().out


def test_help_names_every_command_and_the_exit_codes(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        main(["--help"])
    out = capsys.readouterr().out
    assert all(command in out for command in COMMANDS)
    assert "2 bad input" in out


OWN = """\
from wavetank.invariants import always


@always("raft", source="our runbook")
def member_2_never_leads(group):
    '''Member 2 is the small machine; it must not lead.'''
    node = group.node(2)
    if node is not None and node.leader == 2:
        yield f"member 2 leads term {node.term}"
"""


@pytest.mark.slow
def test_user_invariant_is_checked_and_its_trace_needs_the_file(
    wavetank: Callable[..., ProcessResult], folder: Path
) -> None:
    (folder / "mine.py").write_text(OWN)
    own = ("--with", "mine.py")
    hunt = ("hunt", "--invariant", "member_2_never_leads", "--steps", "20000")
    assert wavetank(*hunt, *own).returncode == 1
    (saved,) = (folder / "traces").iterdir()
    assert json.loads(saved.read_text())["made_by"]["extensions"] == "mine.py"
    assert "member 2 leads term 1" in wavetank("replay", str(saved), *own).stdout
    without = wavetank("replay", str(saved))
    assert without.returncode == 2
    assert "the trace needs --with mine.py" in without.stderr


@pytest.mark.costly
def test_closed_pipe_is_no_error(folder: Path) -> None:
    command = f"{sys.executable} -m wavetank defects | head -1; echo ${{PIPESTATUS[0]}}"
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    done = subprocess.run(
        ["bash", "-c", command], cwd=folder, env=environment, capture_output=True, text=True
    )
    assert done.stderr == ""
    assert done.stdout.splitlines()[-1] == "0"


def test_excluded_faults_are_never_injected() -> None:
    order = HuntRequest.of(model="full", settings=("crash=0", "crash_node=0"))
    assert (order.config.raft.faults["crash"], order.config.kube.faults["crash node"]) == (0, 0)
    assert order.config.raft.faults["cut"] == 1
    with pytest.raises(BadInput, match=r"no setting 'crsh'; did you mean 'crash'"):
        HuntRequest.of(model="raft", settings=("crsh=0",))
