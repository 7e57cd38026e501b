"""Freezes the fixtures of a release: ``python tools/freeze_release.py CHECKOUT PREVIOUS NAME``.

It runs the code in CHECKOUT, and writes ``tests/compat/releases/NAME``. The command lines, searches
and input files are those in the folder of the release PREVIOUS. Of the code's names, it freezes
only the public API and the imports of the manual and the examples. It needs the development
dependencies, and takes about two minutes.
"""

from __future__ import annotations

import argparse
import ast
import json
import os
import re
import runpy
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

COMPAT = Path(__file__).resolve().parents[1] / "tests" / "compat"
PUBLIC_MODULES = ("wavetank", "wavetank.stateful", "wavetank.strategies")
BLOCK = re.compile(r"^```(python|yaml)\n(.*?)^```$", re.MULTILINE | re.DOTALL)

RECORDED = (
    "hunt --model raft --plain --steps 300 --corpus corpus --no-save",
    "hunt --model etcd --plain --steps 300 --corpus corpus --no-save",
    "hunt --model kube --plain --steps 300 --corpus corpus --no-save",
    "hunt --model raft --plain --with examples/own_invariant.py --save extension_traces",
    "hunt --defect X1 --with examples/own_defect.py --save extension_traces",
    "hunt examples/operator --with examples/own_controller.py --save extension_traces",
    "hunt --operator examples/operator/forgetful.py examples/operator --save recordings",
    "serve --record recordings/session.json -- {python} recordings/client.py",
    "live --timeout 1s --clients 1 --faults pause --save histories",
)
"""The commands whose files are kept."""

PRINT_KEYS = """
import json, stored_machines
from hypothesis.internal.reflection import function_digest
from hypothesis.stateful import get_state_machine_test
print(json.dumps({
    name: {
        "digest": function_digest(each).hex(),
        "key": function_digest(get_state_machine_test(each).hypothesis.inner_test).hex(),
    }
    for name, each in vars(stored_machines).items()
    if hasattr(each, "TestCase") and each.__module__ == "stored_machines"
}))
"""


def wavetank(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run a command of the release, and stop unless it gives a verdict."""
    print("wavetank", *arguments, flush=True)
    command = [sys.executable, "-m", "wavetank", *arguments]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    if done.returncode not in (0, 1, 3):
        sys.exit(done.stderr)
    return done


def public_names() -> dict[str, list[str]]:
    """Return the names of the public API, by module. Internal names are not frozen."""
    return {module: sorted(import_module(module).__all__) for module in PUBLIC_MODULES}


def commands(parser: argparse.ArgumentParser, name: str = "") -> Iterator[tuple[str, Any]]:
    """Yield each command with its flags and positional arguments."""
    flags, positional = {}, []
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for word, child in action.choices.items():
                yield from commands(child, f"{name} {word}".strip())
        elif action.option_strings:
            choices = {"choices": list(action.choices)} if action.choices else {}
            row = {"takes_value": action.nargs != 0, **choices}
            flags |= dict.fromkeys(action.option_strings, row)
        else:
            positional.append({"name": action.dest})
    yield name, {"flags": flags, "positional": positional}


def pytest_interface() -> dict[str, Any]:
    from _pytest.config.argparsing import Parser

    plugin, parser = import_module("wavetank.plugin.plugin"), Parser(_ispytest=True)
    plugin.pytest_addoption(parser)
    return {
        "options": [n for group in parser._groups for each in group.options for n in each.names()],
        "ini": list(parser._inidict),
        "fixtures": [name for name in vars(plugin) if name.startswith("tank_")],
        "profiles": list(plugin.HYPOTHESIS_PROFILES),
    }


def copy_snippets(checkout: Path, folder: Path) -> None:
    """Write the manual's Python and YAML blocks, which include a configuration and a script."""
    folder.mkdir()
    for page in (checkout / "README.md", checkout / "CONTRIBUTING.md", *checkout.glob("docs/*.md")):
        for number, (language, text) in enumerate(BLOCK.findall(page.read_text()), 1):
            suffix = "py" if language == "python" else language
            (folder / f"{page.stem.lower().replace('-', '_')}_{number}.{suffix}").write_text(text)


def imports(folder: Path) -> list[str]:
    nodes = (
        node for path in folder.rglob("*.py") for node in ast.walk(ast.parse(path.read_text()))
    )
    found = {ast.unparse(node) for node in nodes if isinstance(node, ast.Import | ast.ImportFrom)}
    return sorted(each for each in found if each.split()[1].startswith("wavetank"))


def record_machines(folder: Path, previous: Path) -> None:
    """Run the failing machines of the previous release, and keep the traces that they save."""
    shutil.copytree(previous, folder, ignore=shutil.ignore_patterns("*.json", "__pycache__"))
    with TemporaryDirectory() as copy:
        shutil.copytree(folder, copy, dirs_exist_ok=True)
        command = [sys.executable, "-m", "pytest", "saved_machines.py", "--tank-save", str(folder)]
        subprocess.run(command, cwd=copy, capture_output=True)
    if not any(folder.glob("*.json")):
        sys.exit(f"the machines in {folder} saved no trace")


def record_database(folder: Path, previous: Path) -> None:
    """Run the machines of the previous release's example database, and keep what they store.

    Hypothesis derives a database key from a machine's digest and from its own source. Both are
    recorded, so that a test can move the examples to the keys of another Hypothesis.
    """
    stored = shutil.ignore_patterns("*.json", "__pycache__", "examples", "traces")
    shutil.copytree(previous, folder, ignore=stored, dirs_exist_ok=True)
    with TemporaryDirectory() as copy:
        shutil.copytree(folder, copy, dirs_exist_ok=True)
        command = [sys.executable, "-m", "pytest", "stored_machines.py", "-o", "tank_fix_seconds=0"]
        subprocess.run([*command, f"--tank-save={folder}/traces"], cwd=copy, capture_output=True)
        shutil.copytree(Path(copy, ".hypothesis", "examples"), folder / "examples")
        keys = subprocess.check_output([sys.executable, "-c", PRINT_KEYS], cwd=copy)
    write_table(folder / "keys.json", json.loads(keys))


def checkpoints(folder: Path, previous: Path) -> Iterator[tuple[str, Any]]:
    """Interrupt each search, and yield its counts then and after it is resumed in a copy."""
    for name, old in json.loads((previous / "checkpoints.json").read_text()).items():
        saved = folder / "checkpoints" / name
        command = ("explore", *old["arguments"], "--no-save", "--json", "--checkpoint")
        first = wavetank(folder, *command, str(saved), "--states", str(old["final"]["worlds"] // 3))
        with TemporaryDirectory() as copy:
            last = wavetank(folder, *command, shutil.copytree(saved, copy, dirs_exist_ok=True))
        counts = {
            stage: {count: json.loads(done.stdout)[count] for count in old[stage]}
            for stage, done in (("interrupted", first), ("final", last))
        }
        yield name, {**old, **counts, "exit_code": last.returncode}


def json_outputs(folder: Path, previous: Path) -> Iterator[dict[str, Any]]:
    key_paths = runpy.run_path(str(COMPAT / "observe.py"))["key_paths"]
    with TemporaryDirectory() as copy:
        shutil.copytree(folder, copy, dirs_exist_ok=True)
        for old in json.loads((previous / "json_outputs.json").read_text()):
            done = wavetank(Path(copy), *shlex.split(old["arguments"]))
            keys = sorted(key_paths(json.loads(done.stdout)))
            yield {**old, "exit_code": done.returncode, "keys": keys}


def write_table(path: Path, table: dict[str, Any] | list[Any]) -> None:
    """Write JSON with one entry on each line."""
    if isinstance(table, dict):
        rows, ends = [json.dumps({key: value})[1:-1] for key, value in table.items()], "{}"
    else:
        rows, ends = list(map(json.dumps, table)), "[]"
    path.write_text(ends[0] + "\n " + ",\n ".join(rows) + f"\n{ends[1]}\n")


def freeze(checkout: Path, previous: Path, folder: Path) -> None:
    if (folder / "traces").exists():
        sys.exit(f"{folder} is frozen already; never regenerate it")
    sys.path.insert(0, str(checkout))
    os.environ["PYTHONPATH"] = str(checkout)
    for source in (checkout / "traces", checkout / "examples", previous / "inputs"):
        shutil.copytree(source, folder / source.name, ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("recordings/client.py", "histories/stale_read.jsonl"):
        (folder / name).parent.mkdir()
        shutil.copy(previous / name, folder / name)
    for example in (previous / "examples").glob("*.py"):  # a search may use one that was renamed
        if not (folder / "examples" / example.name).exists():
            shutil.copy(example, folder / "examples")
    copy_snippets(checkout, folder / "snippets")
    cli = import_module("wavetank.cli")
    write_table(folder / "names.json", public_names())
    write_table(folder / "imports.json", imports(folder))
    write_table(folder / "commands.json", dict(commands(cli.build_parser(*cli.COMMANDS))))
    write_table(folder / "pytest.json", pytest_interface())
    for command in RECORDED:
        wavetank(folder, *shlex.split(command.format(python=shlex.quote(sys.executable))))
    record_machines(folder / "machine_traces", previous / "machine_traces")
    record_database(folder / "example_database", previous / "example_database")
    write_table(folder / "checkpoints.json", dict(checkpoints(folder, previous)))
    write_table(folder / "json_outputs.json", list(json_outputs(folder, previous)))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    freeze(Path(sys.argv[1]).resolve(), *(COMPAT / "releases" / name for name in sys.argv[2:]))
