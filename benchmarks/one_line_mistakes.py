"""Measures whether the four short tests find one-line mistakes in the model, from a wheel.

    python benchmarks/one_line_mistakes.py benchmarks/mistakes/known.json [ID ...]

It builds and installs a wheel in a temporary folder. For each mistake, it changes the installed
model, and runs the test that the mistake's ``machine`` names. The time includes the start of pytest
and the shrinking. The steps are those of the saved counterexample.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

ROOT = Path(__file__).parents[1]
FOLDERS = ("wavetank", "model", "invariants", "examples", "traces")
FILES = ("pyproject.toml", "setup.py", "README.md", "LICENSE")
QUICK_SECONDS = 10


class Result(NamedTuple):
    """``outcome`` is ``found`` only if the test has failed and saved a counterexample."""

    outcome: str
    seconds: float = 0
    detail: str = ""


def install_wheel(folder: Path) -> Path:
    """Return a folder with the installed wheel. A copy of the short tests is beside it."""
    source = folder / "source"
    for name in FOLDERS:
        shutil.copytree(ROOT / name, source / name, True, shutil.ignore_patterns("__pycache__"))
    for name in FILES:
        shutil.copy(ROOT / name, source)
    for test in ROOT.glob("tests/test_*.py"):
        shutil.copy(test, folder)
    build = "from setuptools import build_meta; build_meta.build_wheel('dist')"
    subprocess.run([sys.executable, "-c", build], cwd=source, check=True, capture_output=True)
    site = folder / "site-packages"
    with zipfile.ZipFile(next(source.glob("dist/*.whl"))) as wheel:
        wheel.extractall(site)
    subprocess.run([sys.executable, "-m", "compileall", "-q", site], check=True)
    return site


def cpu_of_children() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run_test(site: Path, machine: str, options: argparse.Namespace) -> Result:
    """Run one short test in a new folder, which has no example database."""
    command = [sys.executable, "-m", "pytest", "-qx", "--tank-jobs=1", "-k", options.k]
    environment = {**os.environ, "PYTHONPATH": str(site), "PYTHONDONTWRITEBYTECODE": "1"}
    with TemporaryDirectory() as project:
        shutil.copy(site.parent / f"test_{machine}.py", project)
        before = cpu_of_children()
        done = subprocess.run(
            [*command, f"--hypothesis-seed={options.seed}"],
            cwd=project,
            env=environment,
            capture_output=not options.verbose,
        )
        seconds = cpu_of_children() - before
        for path in Path(project).glob("traces/*.json"):
            trace = json.loads(path.read_text())
            check = trace["invariant"]
            return Result("found", seconds, f"{len(trace['actions']):>4} steps  {check}")
    return Result("error" if done.returncode else "passed", seconds)


def try_mistake(site: Path, mistake: dict[str, str], options: argparse.Namespace) -> Result:
    path = site / "wavetank" / "model" / mistake["file"]
    original = path.read_text()
    if original.count(mistake["old"]) != 1:
        return Result("stale", detail=f"the text to replace is not once in {mistake['file']}")
    path.write_text(original.replace(mistake["old"], mistake["new"]))
    try:
        return run_test(site, mistake["machine"], options)
    finally:
        path.write_text(original)


def show(name: str, machine: str, result: Result) -> None:
    line = f"{name:<8}{machine:<13}{result.outcome:<7}{result.seconds:>6.1f} s  {result.detail}"
    print(line.rstrip(), flush=True)


def compare_passes(site: Path, options: argparse.Namespace) -> None:
    seconds = {}
    for machine in ("raft", "etcd", "whole_stack", "scheduler", "controllers"):
        result = run_test(site, machine, options)
        show("correct", machine, result)
        seconds[machine] = result.seconds
    whole = seconds.pop("whole_stack")
    print(f"the four tests take {sum(seconds.values()) / whole:.1f} times as long as whole_stack")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", nargs="?", type=Path, help="without it, time the correct model")
    parser.add_argument("ids", nargs="*", help="the mistakes to try; by default, all")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("-k", default="", help="as in pytest: Z3 leaves only z3 as the judge")
    parser.add_argument("--verbose", action="store_true", help="show pytest's output")
    options = parser.parse_args()
    mistakes = json.loads(options.file.read_text()) if options.file else {}
    if unknown := set(options.ids) - set(mistakes):
        parser.error(f"{options.file} has no mistake {min(unknown)}")
    names = options.ids or list(mistakes)
    found = []
    with TemporaryDirectory() as folder:
        site = install_wheel(Path(folder))
        if options.file is None:
            compare_passes(site, options)
            return
        for name in names:
            result = try_mistake(site, mistakes[name], options)
            show(name, mistakes[name]["machine"], result)
            if result.outcome == "found":
                found.append(result.seconds)
    quick = sum(each <= QUICK_SECONDS for each in found)
    print(f"found {len(found)} of {len(names)}, {quick} of them within {QUICK_SECONDS} CPU-seconds")


if __name__ == "__main__":
    main()
