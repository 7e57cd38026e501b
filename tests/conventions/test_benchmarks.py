"""The benchmarks are too slow for the suite, so these tests check that they fit the source.

``tests/core/defects/test_release_notes.py`` injects the bugs from release notes.
"""

import ast
import json
import pkgutil
import subprocess
import sys

import pytest

from tests.support.paths import ROOT

BENCHMARKS = ROOT / "benchmarks"

IMPORT_ALL = """
import importlib, sys
sys.path.append("benchmarks")
for name in sys.argv[1:]:
    importlib.import_module(name)
"""


def module_name(path):
    """The claims import each other as ``claims``, and would otherwise be registered twice."""
    return ".".join(path.relative_to(ROOT).with_suffix("").parts).replace(
        "benchmarks.claims", "claims"
    )


@pytest.mark.costly
def test_every_module_imports():
    names = [module_name(path) for path in BENCHMARKS.rglob("*.py") if path.stem != "__init__"]
    assert names
    command = [sys.executable, "-c", IMPORT_ALL, *sorted(names)]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.costly
def test_every_import_inside_a_function_resolves():
    names = {
        f"{node.module}.{alias.name}"
        for path in BENCHMARKS.rglob("*.py")
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8")))
        if isinstance(node, ast.ImportFrom) and node.col_offset > 0
        for alias in node.names
    }
    assert names
    for name in names:
        pkgutil.resolve_name(name)


@pytest.mark.parametrize("file", ["known.json", "unseen.json"])
def test_every_one_line_mistake_quotes_the_model_once(file):
    mistakes = json.loads((BENCHMARKS / "mistakes" / file).read_text(encoding="utf-8"))
    counts = {
        name: (ROOT / "model" / each["file"]).read_text(encoding="utf-8").count(each["old"])
        for name, each in mistakes.items()
    }
    assert counts == dict.fromkeys(mistakes, 1)
