"""Runs a file of test functions in a pytest of its own."""

import json
import textwrap
from typing import NamedTuple

from tests.support.apart import run_pytest_in_fork

HEADER = """\
import asyncio, logging, os, threading, time
import pytest
from hypothesis import example, given, settings, strategies as st
from hypothesis.stateful import invariant, rule
from wavetank import KubeConfig
from wavetank.stateful import *

def config_map(name, **data):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": data}

def read(tank, name="hits"):
    return int(tank.state.get("ConfigMap", name).data["n"])

def add_one(tank):
    tank.kubectl.patch("configmap/hits", {"data": {"n": str(read(tank) + 1)}})

@pytest.fixture
def hits(tank):
    assert tank.kubectl.create(config_map("hits", n="0"))
"""

CONFTEST = """\
import json
import pytest
from wavetank.stateful.searches import budget
from wavetank.stateful.searches.inside_calls import search

budget.PROCEDURE_BUDGET = budget.CALLS_BUDGET = 2_000
search.CORE_WORK = 2_000

def pytest_terminal_summary(terminalreporter):
    kinds = ("passed", "failed", "error", "skipped", "xfailed")
    reports = [(kind, each) for kind in kinds for each in terminalreporter.stats.get(kind, ())]
    outcomes = {e.nodeid.partition("::")[2]: (kind, e.longreprtext) for kind, e in reports}
    (terminalreporter.config.rootpath / "outcomes.json").write_text(json.dumps(outcomes))
"""


class Session(NamedTuple):
    outcomes: dict
    reports: dict
    output: str
    traces: list

    def assert_named_outcomes(self):
        """``test_passed_...`` has passed, and likewise for the other outcomes."""
        wrong = {
            name: f"{outcome}: {self.reports[name]}"
            for name, outcome in self.outcomes.items()
            if not name.rpartition("::")[2].startswith(f"test_{outcome}_")
        }
        assert self.outcomes
        assert not wrong, "\n\n".join(f"{name} {text}" for name, text in wrong.items())


def run_project(folder, source, *options, conftest="", seed=1):
    (folder / "pytest.ini").write_text("[pytest]\n")
    (folder / "conftest.py").write_text(CONFTEST + textwrap.dedent(conftest))
    (folder / "test_project.py").write_text(HEADER + textwrap.dedent(source))
    defaults = ["--tank-fix-seconds=0", "--tank-jobs=1"]
    if seed is not None:  # it also switches the example database off
        defaults.append(f"--hypothesis-seed={seed}")
    result = run_pytest_in_fork(folder, *defaults, *options, "test_project.py")
    found = json.loads((folder / "outcomes.json").read_text())
    records = [json.loads(each.read_text())["machine"] for each in folder.glob("traces/*.json")]
    return Session(
        {name: outcome for name, (outcome, _) in found.items()},
        {name: text for name, (_, text) in found.items()},
        result.stdout.str(),
        sorted((each.get("saved_by") or each["test"]).partition("::")[2] for each in records),
    )
