"""What users met in the terminal: each once ended in a traceback or a false green."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import wavetank.cli.hunt
from tests.cli.regressions.terminal import (
    HERE,
    MANIFESTS,
    ROOT,
    Printed,
    Wavetank,
    save_counterexample,
)
from wavetank.cli import main

# What was not looked at is not called good.


@pytest.mark.slow
@pytest.mark.parametrize("command", ["check", "feasible"])
@pytest.mark.parametrize("text", ["", "\n", "# a chart that failed\n---\n"])
def test_empty_stdin_is_bad_input(wavetank: Wavetank, command: str, text: str) -> None:
    done = wavetank(command, "-", text=text)
    assert done.returncode == 2
    assert "standard input: no manifests" in done.stderr


@pytest.mark.parametrize("name", ["01_empty", "02_only_comments"])
def test_empty_file_is_bad_input(name: str, capsys: Printed) -> None:
    assert main(["check", str(MANIFESTS / f"{name}.yaml")]) == 2


@pytest.mark.costly
def test_unsimulated_workloads_do_not_pass(tmp_path: Path, capsys: Printed) -> None:
    old = {"apiVersion": "apps.openshift.io/v1", "kind": "DeploymentConfig"}
    old |= {"metadata": {"name": "old"}, "spec": {"template": {"spec": {"containers": []}}}}
    path = tmp_path / "old.json"
    path.write_text(json.dumps(old))
    web = str(MANIFESTS / "58_only_statefulset_and_daemonset.yaml")
    assert main(["check", str(path), web, "--steps", "100", "--no-save"]) == 3
    assert "not modelled): DeploymentConfig.apps.openshift.io (1)" in capsys.readouterr().out


@pytest.mark.slow
def test_undetected_defect_is_reported_as_missed(folder: Path, capsys: Printed) -> None:
    assert main(["hunt", "--defect", "E10", "--steps", "200"]) == 3
    out = capsys.readouterr().out
    assert "UNDECIDED: E10 was not found" in out
    assert "held" not in out


# No traceback, and 1 is a counterexample only.


@pytest.mark.slow
@pytest.mark.parametrize("name", ["br[/x]/t.json", "[red]t.json", ":ship:.json"])
def test_names_are_not_read_as_markup(folder: Path, capsys: Printed, name: str) -> None:
    path = save_counterexample(folder, capsys)
    (folder / name).parent.mkdir(exist_ok=True, parents=True)
    shutil.copy(path, folder / name)
    assert main(["replay", name]) == 1
    assert f"{name}: still violated" in capsys.readouterr().out
    shutil.move(folder / name, folder / "t.json")
    assert main(["replay", name]) == 2
    assert name in capsys.readouterr().err


@pytest.mark.slow
def test_evidence_is_not_read_as_markup(wavetank: Wavetank, tmp_path: Path) -> None:
    own = ("--with", str(HERE / "extensions" / "markup_evidence.py"))
    hunt = ("hunt", "--model", "raft", "--invariant", "brackets_are_shown", "--steps", "5000")
    assert wavetank(*hunt, *own).returncode == 1
    (path,) = (tmp_path / "traces").iterdir()
    *_, evidence, verdict = wavetank("replay", str(path), *own).stdout.strip().splitlines()
    assert "has [terms 2] and [/x]" in evidence
    assert "still violated" in verdict


def test_names_of_objects_are_not_read_as_markup(capsys: Printed) -> None:
    ships = str(ROOT / "examples" / "port" / "ships.yaml")
    assert main(["feasible", str(MANIFESTS / "51_markup.yaml"), ships]) in (0, 2)
    assert "Traceback" not in capsys.readouterr().err


@pytest.mark.costly
@pytest.mark.parametrize("command", ["check", "feasible"])
def test_non_utf8_stdin_is_bad_input(command: str) -> None:
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "LC_ALL": "C", "PYTHONUTF8": "0"}
    done = subprocess.run(
        [sys.executable, "-m", "wavetank", command, "-"],
        input=b"\xff\x00\xfe",
        env=environment,
        capture_output=True,
    )
    assert done.returncode == 2
    assert b"standard input: line 1: not UTF-8 text" in done.stderr


@pytest.mark.parametrize("seconds", ["nan", "inf", "-1", "0", "1e30"])
def test_a_time_limit_is_a_number_of_seconds(seconds: str, capsys: Printed) -> None:
    port = str(ROOT / "examples" / "port")
    assert main(["feasible", port, f"--timeout={seconds}"]) == 2
    expected = "at most 86400 seconds" if seconds == "1e30" else "expected a duration above 0"
    assert expected in capsys.readouterr().err


LONG = "w" * 5000


@pytest.mark.parametrize(
    "arguments",
    [
        ["hunt", "--model", LONG],
        ["hunt", "--defect", LONG],
        ["hunt", "--invariant", LONG],
        ["hunt", "--model", f"a/{LONG}"],
        ["check", LONG],
        ["replay", LONG],
        ["show", LONG],
        [LONG],
        ["hunt", f"--{LONG}"],
        ["hunt", "--model", "a\0b"],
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
    assert main([*arguments, *(["--steps", "10"] if arguments[0] == "hunt" else [])]) == 2
    err = capsys.readouterr().err
    assert err.count("\n") == 1
    assert len(err) < 6000


@pytest.mark.slow
def test_eof_on_stdin_ends_the_replay_prompt(
    folder: Path, capsys: Printed, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = save_counterexample(folder, capsys)

    class Keyboard:
        def isatty(self) -> bool:
            return True

        def readline(self, *_: object) -> str:
            return ""

    monkeypatch.setattr(sys, "stdin", Keyboard())
    assert main(["replay", str(path), "--step"]) == 1
    assert "still violated" in capsys.readouterr().out


@pytest.mark.costly
@pytest.mark.skipif(not Path("/dev/full").exists(), reason="a device of Linux")
@pytest.mark.parametrize("arguments", ["models", "models --format=json", "invariants"])
def test_full_disk_gives_a_one_line_error_and_no_verdict(arguments: str) -> None:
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
    assert done.stderr == "wavetank: cannot write the output: No space left on device\n"


@pytest.mark.slow
def test_a_crash_is_one_line_that_says_how_to_report_it(
    folder: Path, capsys: Printed, monkeypatch: pytest.MonkeyPatch
) -> None:
    def broken(*_: object, **__: object) -> None:
        raise KeyError("who knows")

    monkeypatch.setattr(wavetank.cli.hunt, "report_hunt", broken)
    assert main(["hunt", "--model", "raft", "--steps", "10"]) == 70
    err = capsys.readouterr().err
    assert err.count("\n") == 1
    assert "KeyError: 'who knows'" in err
    assert "WAVETANK_TRACEBACK=1" in err


OWN_FAULTY = """
from wavetank import always

@always("raft", source="us")
def nothing(group):
    '''Nothing.'''
    if group.members[1].memory is not None and group.node(1).term > 0:
        yield str(1 / 0)
"""


@pytest.mark.slow
def test_exception_in_a_user_invariant_is_reported_with_its_line(
    wavetank: Wavetank, tmp_path: Path
) -> None:
    (tmp_path / "mine.py").write_text(OWN_FAULTY)
    done = wavetank("hunt", "--with", "mine.py", "--steps", "500", "--no-save")
    assert done.returncode == 2, done.stdout
    assert "mine.py:8: ZeroDivisionError: division by zero" in done.stderr


# The command line helps.


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["hunt", "--defect", "R99"], "did you mean 'R9'"),
        (["hunt", "--bugdet", "10"], "wavetank hunt: unknown argument '--bugdet'; did you mean"),
        (["conform", "raft", ".", "--jsno"], "wavetank conform raft: unknown argument '--jsno'"),
        (["hunt", "--tour", "--defect", "R3"], "--tour cannot be combined with --defect"),
        (["hunt", "--model", "no/such/place"], "no/such/place: no such file or directory"),
        (
            ["hunt", "--model", "raft", "--invariant", "deployment_rollout_completes"],
            "is not in the raft model, only in kube, network and full",
        ),
    ],
)
def test_usage_error_suggests_the_correct_form(
    folder: Path, capsys: Printed, arguments: list[str], said: str
) -> None:
    import re

    assert main(arguments) == 2
    assert re.search(said, capsys.readouterr().err)


@pytest.mark.slow
def test_invariant_option_alone_selects_its_model(folder: Path, capsys: Printed) -> None:
    main(["hunt", "--invariant", "deployment_rollout_completes", "--steps", "50"])
    assert "(model kube; " in capsys.readouterr().out.splitlines()[-1]


def test_version_is_printed(capsys: Printed) -> None:
    with pytest.raises(SystemExit) as done:
        main(["--version"])
    assert done.value.code == 0
    assert capsys.readouterr().out == f"wavetank {wavetank.__version__}\n"


@pytest.mark.slow
def test_actions_have_one_name_in_every_output(folder: Path, capsys: Printed) -> None:
    main(["hunt", "--model", "raft", "--steps", "50", "--format=json"])
    hunted = json.loads(capsys.readouterr().out)["actions"]
    main(["models", "--format=json"])
    raft = next(row for row in json.loads(capsys.readouterr().out) if row["world"] == "raft")
    assert set(hunted) <= {*raft["actions"], *raft["faults"]}
