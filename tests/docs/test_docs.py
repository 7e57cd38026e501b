"""The names and tables on the model pages match the code. Code blocks are tested separately."""

import re
import subprocess
import sys

import pytest

from tests.docs.pages import prose
from tests.support.paths import ROOT
from wavetank import RAFT, RaftConfig, defect_named, invariants_for, model_named
from wavetank.core.defects.bank import all_defects
from wavetank.core.defects.defect import Anomaly

MODEL_PAGES = ["reference/kubernetes-model", "reference/raft-etcd-model"]


def page(name):
    return prose(ROOT / "docs" / f"{name}.md")


def table(name, heading):
    """Return the body rows of the first table below a heading."""
    below = page(name).split(f"# {heading}\n")[1]
    lines = re.search(r"(?m)(^\|.*\n)+", below)[0].splitlines()[2:]
    return [[cell.strip(" `") for cell in line.strip("|").split("|")] for line in lines]


def test_raft_faults_are_listed_with_their_default_limits():
    listed = {row[0]: int(row[1]) for row in table("reference/raft-etcd-model", "Faults")}
    listed["break"] = listed.pop("break_link")  # its name in configurations
    faults = {rule.fault for rule in RAFT.rules if rule.fault is not None}
    assert listed == {name: RaftConfig().faults.get(name, 0) for name in faults}


@pytest.mark.costly
@pytest.mark.parametrize(
    "tool",
    [
        "conformance_list_reference",
        "difference_reference",
        "fault_reference",
        "field_reference",
        "outage_reference",
        "state_reference",
    ],
)
def test_generated_page_is_current(tool):
    command = [sys.executable, ROOT / "tools" / f"{tool}.py", "--check"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_every_raft_and_etcd_anomaly_is_described():
    described = {row[0] for row in table("reference/raft-etcd-model", "Anomalies")} | {"W5"}
    anomalies = (each for each in all_defects() if isinstance(each, Anomaly))
    assert described == {each.id for each in anomalies if each.model in ("raft", "etcd")}


@pytest.mark.parametrize("name", MODEL_PAGES)
def test_named_invariants_exist(name):
    checked = {each.name for m in ("full", "served") for each in invariants_for(model_named(m))}
    named = set(re.findall(r"`([a-z]+(?:_[a-z]+){3,})`", page(name)))
    assert named
    assert named <= checked


@pytest.mark.parametrize("name", [*MODEL_PAGES, "reference/differences"])
def test_named_defects_exist(name):
    ids = re.findall(r"\b[A-Z]\d{1,2}\b", page(name))
    assert ids
    assert [defect_named(each).id for each in ids] == ids


@pytest.mark.parametrize(
    "name",
    [
        *MODEL_PAGES,
        "contributing/conformance",
        "measurements",
        "contributing/architecture",
        "../CONTRIBUTING",
    ],
)
def test_named_files_exist(name):
    paths = re.findall(r"`((?:wavetank|model|invariants|tests|examples)/[\w./]*)`", page(name))
    scripts = re.findall(r"`(\w+\.py)`", page(name)) if name == "measurements" else []
    paths += [f"benchmarks/{each}" for each in scripts]
    assert paths
    assert not [each for each in paths if not (ROOT / each).exists()]


@pytest.mark.parametrize("folder", ["model", "invariants"])
def test_files_in_the_readme_of_a_folder_exist(folder):
    names = set(re.findall(r"`([\w/]+(?:/|\.py|\.txt))`", prose(ROOT / folder / "README.md")))
    assert names
    for name in names - {"tests/"}:
        assert (ROOT / ("tests" if name.startswith("test_") else folder) / name).exists()
