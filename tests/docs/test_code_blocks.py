"""Runs the code blocks of the README and the manual. Select one page with ``-k NAME``.

The blocks of a page run in order, in one temporary project folder.

- A block whose first line is ``# some/file.ext`` is written to that file.
- Any other ``python`` block is a complete program, and must succeed.
- In a ``console`` block, each ``$`` command runs and must print the output shown.
  ``...`` matches any lines, or within a line any text. Rates, and durations with a decimal point,
  may differ. Progress lines are ignored.
- A block that follows ``<!-- in a clone -->`` runs in a copy of the source instead.
- ``sh`` blocks are not run, but their wavetank commands must parse, like those in sentences.
- A ``py`` block is a fragment, and must compile.
- A ``text`` block follows ``<!-- output of FILE::TEST -->``, and that test passes its output to
  ``assert_documented``. One that is not output follows ``<!-- diagram -->``.
"""

import ast
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import redirect_stderr
from io import StringIO
from pathlib import Path

import pytest

from tests.docs.output import is_excerpt, matches_transcript
from tests.docs.pages import PAGES, Block, blocks, commands, page_name, prose
from tests.support.fork_server import PROGRAMS, SERVER
from tests.support.paths import ROOT
from tests.support.seeds import seed_variables
from tests.support.selection import ALWAYS_IN_THE_GATE
from wavetank.cli import COMMANDS, _parse_arguments
from wavetank.core.errors import BadInput

PROJECT = "/home/you/project"
"""Stands for the project folder in the output shown."""

IN_A_CLONE = "in a clone"

VERDICTS = (0, 1, 3)
"""Any other exit code is an error, which ``...`` must not hide."""

Runner = Callable[[str, Path], tuple[int, str]]

each_page = pytest.mark.parametrize("page", PAGES, ids=page_name)


def with_long_timeout(command: str) -> str:
    """Replace a default time limit, which is too short for a busy machine."""
    if re.search(r"--(steps|budget|timeout)\b", command):
        return command
    return re.sub(r"wavetank (hunt|feasible|prove) ", r"\g<0>--timeout 10m ", command)


def environment_of(project: Path) -> dict[str, str]:
    # A copy of the source comes first, but may lack the plugin that fixes the seeds.
    sources = [project, ROOT] if (project / "wavetank").is_dir() else [ROOT]
    return {
        "PATH": os.pathsep.join((str(Path(sys.executable).parent), os.environ["PATH"])),
        "PYTHONPATH": os.pathsep.join(map(str, sources)),
        "PYTHONUNBUFFERED": "1",
        "PYTHONUTF8": "1",
        "HOME": str(project.parent),
        "COLUMNS": "100",
        "WAVETANK_FIX_SECONDS": "0",
        "WAVETANK_LOG_SECONDS": "0",
        **seed_variables(),
    }


def run(command: str, project: Path) -> tuple[int, str]:
    """Run a shell command in the project. Return its exit code and all of its output."""
    done = subprocess.run(
        ["bash", "-o", "pipefail", "-c", with_long_timeout(command)],
        cwd=project,
        env=environment_of(project),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        check=False,
    )
    return done.returncode, done.stdout.replace(str(project), PROJECT)


def run_preloaded(command: str, project: Path) -> tuple[int, str]:
    """Like ``run``, but ``pytest`` and ``wavetank`` are already imported, and start no workers.

    This applies to a simple command, also after ``patch ... &&``. The shell runs any other.
    """
    first, _, rest = command.partition(" && ")
    if first.startswith("patch ") and rest:
        code, printed = run(first, project)
        if code:
            return code, printed
        code, later = run_preloaded(rest, project)
        return code, printed + later
    if command.split()[0] not in PROGRAMS or re.search("[|&;<>]", command):
        return run(command, project)
    code, expanded = run(f"printf '%s\\n' {command}", project)
    assert code == 0, expanded
    words = expanded.replace(PROJECT, str(project)).splitlines()
    if words[:2] == ["wavetank", "check"]:
        words.insert(2, "--jobs=1")
    code, printed = SERVER.run(words, project, environment_of(project) | {"WAVETANK_JOBS": "1"})
    return code, printed.replace(str(project), PROJECT)


def checking_once(runner: Runner) -> Runner:
    """Reuse the result of a ``check`` while no input changes: a page shows a report in parts."""
    results = {}

    def run_or_reuse(command: str, project: Path) -> tuple[int, str]:
        if not command.startswith("wavetank check "):
            return runner(command, project)
        files = (each for each in project.rglob("*") if each.is_file())
        inputs = (each for each in files if each.parent != project / "traces")
        key = command, frozenset((each, each.read_bytes()) for each in inputs)
        if key not in results:
            results[key] = runner(command, project)
        return results[key]

    return run_or_reuse


def copy_named_files(text: str, project: Path) -> None:
    """Copy the examples, traces and test data that a block names from the repository."""
    if "examples/" in text and not (project / "examples").exists():
        shutil.copytree(ROOT / "examples", project / "examples")
    for name in re.findall(r"\b(?:tests|traces|benchmarks)/\w[\w./*-]*", text):
        for source in ROOT.glob(name):
            target = project / source.relative_to(ROOT)
            if not target.exists():
                target.parent.mkdir(parents=True, exist_ok=True)
                (shutil.copytree if source.is_dir() else shutil.copy)(source, target)


def copy_source(clone: Path) -> None:
    """Copy the packages and the settings of the test suite, so that a page can change them."""
    for name in ("wavetank", "model", "invariants"):
        shutil.copytree(ROOT / name, clone / name, symlinks=True)
    shutil.copytree(ROOT / "tests/support", clone / "tests/support")
    for path in (ROOT / "pyproject.toml", ROOT / "tests/conftest.py"):
        shutil.copy(path, clone / path.relative_to(ROOT))


def problems_of(block: Block, project: Path, runner: Runner = run) -> Iterator[str]:
    """Write or run one block, and yield what differs from the page."""
    if block.file_name is not None:
        path = project / block.file_name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(block.text, encoding="utf-8")
        copy_named_files(block.text, project)
        if block.language == "python":
            compile(block.text, block.place, "exec")
    elif block.language == "python":
        copy_named_files(block.text, project)
        (project / "snippet.py").write_text(block.text, encoding="utf-8")
        code, printed = run("python snippet.py", project)
        if code:
            yield f"{block.place}: the program failed:\n{printed}"
    elif block.language == "console":
        for command, shown in commands(block):
            copy_named_files(command, project)
            code, printed = runner(command, project)
            if not matches_transcript(shown, printed):
                yield f"{block.place}: $ {command}\nprints something else:\n{printed}"
            elif code not in VERDICTS and not re.search(r"(?im)^wavetank: |error", shown):
                yield f"{block.place}: $ {command}\nexits with {code}:\n{printed}"


def with_mark(page: Path) -> object:
    is_in_gate = ALWAYS_IN_THE_GATE.search(page_name(page))
    return pytest.param(page, marks=pytest.mark.slow if is_in_gate else pytest.mark.costly)


@pytest.mark.parametrize("page", [with_mark(page) for page in PAGES], ids=page_name)
def test_blocks_run_as_shown(page: Path, tmp_path: Path) -> None:
    project = tmp_path.resolve() / "project"
    project.mkdir()
    # The README's commands run as a user's do: in new interpreters, with the default workers.
    runner = run if page.stem == "README" else checking_once(run_preloaded)
    steps = (block for block in blocks(page) if block.comment != IN_A_CLONE)
    problems = [each for block in steps for each in problems_of(block, project, runner)]
    if problems:
        pytest.fail("\n".join(problems), pytrace=False)


@pytest.mark.costly
def test_the_blocks_for_a_clone_run_in_a_copy_of_the_source(tmp_path: Path) -> None:
    copy_source(tmp_path)
    steps = [block for page in PAGES for block in blocks(page) if block.comment == IN_A_CLONE]
    assert steps
    problems = [each for block in steps for each in problems_of(block, tmp_path)]
    assert not problems, "\n".join(problems)


@pytest.mark.costly
def test_the_first_change_works_in_a_copy_of_the_source(tmp_path: Path) -> None:
    copy_source(tmp_path)
    steps = blocks(ROOT / "CONTRIBUTING.md")
    assert not [each for block in steps for each in problems_of(block, tmp_path)]


@each_page
def test_fragments_compile(page: Path) -> None:
    for block in blocks(page):
        if block.language == "py":
            compile(block.text, block.place, "exec")


def functions_called_by(test: str) -> set[str]:
    """Return the names that the test ``FILE::TEST`` calls; none if it does not exist."""
    file_name, _, name = test.partition("::")
    path = ROOT / file_name
    return {
        ast.unparse(node.func)
        for function in ast.parse(path.read_bytes() if path.is_file() else "").body
        if isinstance(function, ast.FunctionDef) and function.name == name
        for node in ast.walk(function)
        if isinstance(node, ast.Call)
    }


@each_page
def test_text_blocks_name_the_test_that_prints_them(page: Path) -> None:
    if "<!-- Generated by " in prose(page):
        return
    for block in blocks(page):
        if block.language in ("text", "") and block.comment != "diagram":
            assert block.test, f"{block.place}: put <!-- output of FILE::TEST --> on the line above"
            assert "assert_documented" in functions_called_by(block.test), (
                f"{block.place}: {block.test} does not exist, or does not call assert_documented"
            )


def wavetank_arguments(line: str) -> Iterator[list[str]]:
    """Yield the arguments of each wavetank command in a line of shell."""
    if "wavetank " not in line:
        return
    lexer = shlex.shlex(line, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    pipeline: list[list[str]] = [[]]
    for word in lexer:
        if set(word) <= set("|&;<>") and word:
            pipeline.append([])
        else:
            pipeline[-1].append(word)
    for words in pipeline:
        if words[1:] and words[0] in ("wavetank", ".venv/bin/wavetank"):
            yield words[1:]


def parse_error(arguments: list[str]) -> str | None:
    try:
        with redirect_stderr(StringIO()) as message:
            _parse_arguments(arguments)
    except BadInput as error:
        return str(error)
    except SystemExit as error:
        return message.getvalue() if error.code else None
    return None


@each_page
def test_commands_parse(page: Path) -> None:
    """A command that a sentence only names may lack its arguments."""
    typed = [
        line for block in blocks(page) for line, _ in commands(block) if block.language == "sh"
    ]
    named = re.findall(r"`(wavetank [^`\n]+)`", prose(page))
    problems = [
        f"{line}: {why}"
        for line in (*typed, *named)
        for arguments in wavetank_arguments(line)
        if line in typed or arguments[0] != "COMMAND"
        if (why := parse_error(arguments))
        if line in typed or arguments[0] not in COMMANDS or not re.search("required|expected", why)
    ]
    assert not problems


def test_main_commands_are_shown() -> None:
    lines = [line for page in PAGES for block in blocks(page) for line, _ in commands(block)]
    shown = {arguments[0] for line in lines for arguments in wavetank_arguments(line)}
    assert shown >= {"hunt", "explore", "replay", "show", "check", "feasible", "conform", "bench"}


@pytest.mark.parametrize(
    ("shown", "printed", "expected"),
    [
        ("a\nb\n", "a\nb\n", True),
        ("a\n", "a\nb\n", False),
        ("", "a\n", False),
        ("a\n...\nd\n", "a\nb\nc\nd\n", True),
        ("a\n...\nb\n", "a\nb\n", True),
        ("...\nc\n...\nb\n...\n", "a\nb\nc\nd\n", False),
        ("saved ....json\n", "saved x.json\n", True),
        ("a ... d\n", "a b\nc d\n", False),
        ("3 runs, 1.5 s (900 steps/s)\n", "3 runs, 12 s (1,200 steps/s)\n", True),
        ("a\nb\n", "a\n5 s: draining\nb\n", True),
        ("1 passed in 9.00s\n", "1 passed in 61.20s (0:01:01)\n", True),
        ("down 45 s\n", "down 44 s\n", False),
        ("3 runs, 20 steps\n", "3 runs, 21 steps\n", False),
    ],
)
def test_output_matching(shown: str, printed: str, expected: bool) -> None:
    assert matches_transcript(shown, printed) == expected


@pytest.mark.parametrize(
    ("shown", "expected"),
    [
        ("b:\n  c in 5 s\n", True),
        ("a\n...\nd\n", True),
        ("a\nd\n", False),
        ("b:\nc in 5 s\n", False),
        ("c in 6 s\n", False),
        ("c in\n", False),
    ],
)
def test_excerpt_matching(shown: str, expected: bool) -> None:
    assert is_excerpt(shown, "a\n  b:\n    c in 5 s\nd\n") == expected
