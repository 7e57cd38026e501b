"""A clone has the installed layout, for Python and for type checkers."""

import os
import pkgutil
import subprocess
import sys
from itertools import islice

import pytest

import wavetank
from tests.support.paths import ROOT

TYPO = """\
from wavetank.stateful import FullMachine
from wavetank.states import RaftGroup


def term_of_first(group: RaftGroup) -> int:
    node = group.node(group.ids[0])
    return 0 if node is None else node.trem


def revision(machine: FullMachine) -> int:
    cache = machine.state.plane.servers["api-1"].cache
    return 0 if cache is None else cache.revison
"""


@pytest.mark.parametrize("name", ["model", "invariants"])
def test_the_package_links_to_the_top_level_folder(name):
    assert str((ROOT / "wavetank" / name).readlink()) == f"../{name}"


@pytest.mark.slow
def test_walking_the_package_ends_and_lists_only_its_modules():
    walk = pkgutil.walk_packages(wavetank.__path__, "wavetank.")
    names = [each.name for each in islice(walk, 10_000)]
    assert next(walk, None) is None
    assert len(names) == len(set(names))
    assert {"wavetank.model.raft.log", "wavetank.invariants.raft.elections"} <= set(names)
    top_level = {name.split(".")[1] for name in names}
    assert top_level.isdisjoint({"wavetank", "tests", "tools", "benchmarks", "setup", "conftest"})


@pytest.mark.slow
def test_mypy_resolves_the_state_classes_without_a_configuration(tmp_path):
    pytest.importorskip("mypy")
    (tmp_path / "typo.py").write_text(TYPO)
    options = (f"--config-file={os.devnull}", "--follow-imports=silent", f"--cache-dir={tmp_path}")
    command = [sys.executable, "-m", "mypy", *options, tmp_path / "typo.py"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    errors = [line for line in done.stdout.splitlines() if ": error: " in line]
    assert len(errors) == 2, done.stdout + done.stderr
    assert '"Node" has no attribute "trem"' in errors[0]
    assert '"WatchCache" has no attribute "revison"' in errors[1]
