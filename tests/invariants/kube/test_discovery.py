"""A new file under invariants/ is checked without registration, like one of ``--with``."""

import json
import re
from importlib import import_module
from pathlib import Path

import pytest

import wavetank.invariants as package
from tests.support.apart import ProcessResult, run_in_fork
from tests.support.paths import ROOT
from wavetank.cli import main
from wavetank.core.models import all_models, invariant_modules_of, model_named
from wavetank.core.modules.added_invariants import added_files
from wavetank.core.registration import CUSTOM_CONTROLLER_INVARIANTS
from wavetank.stateful import KubeMachine, RaftMachine
from wavetank.stateful.options.built_in_invariants import SelectedInvariants
from wavetank.stateful.options.machine_options import read_machine_options

pytestmark = pytest.mark.slow

NEW_INVARIANT = '''
from wavetank.invariants.invariant import always


@always("kube", source="test_discovery.py")
def the_cluster_has_no_nodes(plane):
    """The cluster has no nodes."""
    if plane.objects("Node"):
        yield "there is a node"
'''


ASSERTING = """
from wavetank import always


@always("raft")
def nobody_leads(group):
    assert not group.leaders(), "a leader"
"""
RAFT_HUNT = ("hunt", "--model", "raft", "--steps", "300", "--no-save")


def call_with_new_file(tmp_path, file, text, function):
    """Call a function in a fork in which ``file`` is part of invariants/.

    The file is in a temporary folder that extends the package's path.
    """
    extension = tmp_path / "extension"
    (extension / file).parent.mkdir(parents=True, exist_ok=True)
    (extension / file).write_text(text)

    def run() -> int:
        package.__path__.append(str(extension))
        added_files.cache_clear()
        return function()

    return run_in_fork(run, tmp_path)


def run_with_new_file(tmp_path: Path, file: str, *arguments: str) -> ProcessResult:
    return call_with_new_file(tmp_path, f"kube/{file}", NEW_INVARIANT, lambda: main(arguments))


def listed_subcomponents(done: ProcessResult) -> dict[str, str]:
    """Return the subcomponent of each invariant that ``invariants --format=json`` printed."""
    assert done.returncode == 0, done.stderr
    return {row["name"]: row["subcomponent"] for row in json.loads(done.stdout)}


@pytest.mark.parametrize("file", ["no_nodes.py", "capacity/no_nodes.py"])
def test_a_hunt_checks_a_new_file(tmp_path: Path, file: str) -> None:
    done = run_with_new_file(
        tmp_path, file, "hunt", "--model", "kube", "--plain", "--steps", "100", "--seed", "1"
    )
    assert done.returncode == 1, done.stdout + done.stderr
    assert "the_cluster_has_no_nodes" in done.stdout
    assert "there is a node" in done.stdout


def test_a_new_folder_is_a_component(tmp_path: Path) -> None:
    done = run_with_new_file(
        tmp_path, "capacity/no_nodes.py", "invariants", "--component", "capacity", "--format=json"
    )
    assert listed_subcomponents(done) == {"the_cluster_has_no_nodes": "capacity"}


@pytest.mark.parametrize("component", ["apps", "kube/apps"])
def test_component_selects_one_folder(wavetank, component: str) -> None:
    everything = listed_subcomponents(wavetank("invariants", "--format=json"))
    selected = listed_subcomponents(
        wavetank("invariants", "--component", component, "--format=json")
    )
    assert "replicaset_converges_to_desired_replicas" in selected
    assert selected == {name: folder for name, folder in everything.items() if folder == "apps"}


def test_component_kube_selects_all_its_folders(wavetank) -> None:
    selected = listed_subcomponents(
        wavetank("invariants", "--component", "kube", "--model", "kube", "--format=json")
    )
    assert selected["pod_is_bound_at_most_once"] == "apiserver"
    assert "election_safety" not in selected
    assert selected["replicaset_converges_to_desired_replicas"] == "apps"


def test_an_unknown_component_is_rejected(wavetank) -> None:
    done = wavetank("invariants", "--component", "schedular")
    assert (done.returncode, done.stdout) == (2, "")
    assert "unknown component 'schedular'" in done.stderr
    assert "scheduler" in done.stderr


@pytest.mark.costly
@pytest.mark.parametrize(
    "file",
    ["mine.py", "raft/mine.py", "kube/mine.py", "reference/mine.py", "new/__init__.py", "a b.c.py"],
)
def test_an_invariant_means_the_same_in_every_folder(tmp_path, wavetank, file):
    (tmp_path / "given.py").write_text(ASSERTING)
    given = wavetank(*RAFT_HUNT, "--with", "given.py")
    added = call_with_new_file(tmp_path, file, ASSERTING, lambda: main(RAFT_HUNT))
    assert added.returncode == given.returncode == 1, added.stderr
    assert added.stdout.partition("FAILED")[0] == given.stdout.partition("FAILED")[0]


@pytest.mark.parametrize(
    ("right", "wrong", "line"),
    [("(group):", "(group)", 6), ('"raft"', '"rafts"', 5), ("leaders()", "leadrs()", 7)],
)
def test_a_mistake_in_a_new_file_is_reported_with_its_line(tmp_path, right, wrong, line):
    text = ASSERTING.replace(right, wrong)
    done = call_with_new_file(tmp_path, "raft/mine.py", text, lambda: main(RAFT_HUNT))
    assert done.returncode == 2
    assert f"raft/mine.py:{line}" in done.stderr


def test_a_failed_import_stops_the_run_although_no_claim_is_visible(tmp_path):
    text = "from absent import declare_claims\ndeclare_claims()"
    command = ("invariants", "--model", "raft")
    done = call_with_new_file(tmp_path, "plot.py", text, lambda: main(command))
    assert done.returncode == 2
    assert done.stderr.count("plot.py:1: cannot be imported") == 1


@pytest.mark.parametrize(
    ("folder", "level", "other"),
    [("raft", "guarantees", "reference"), ("reference/raft", "reference", "guarantees")],
)
def test_the_level_of_its_folder_selects_a_new_file(tmp_path, folder, level, other):
    def is_selected(**options):
        machine = type("Group", (RaftMachine,), options)
        selected = SelectedInvariants(read_machine_options(machine), model_named("raft"), "")
        return any(each.name == "nobody_leads" for each in selected.all)

    def run():
        assert is_selected(only_invariants=[level])
        assert is_selected(only_invariants=["custom"])
        assert not is_selected(only_invariants=[other])
        assert not is_selected(skip_invariants=[level])
        return main((*RAFT_HUNT, "--invariant", level))

    done = call_with_new_file(tmp_path, f"{folder}/mine.py", ASSERTING, run)
    assert done.returncode == 1
    assert "a leader" in done.stdout, done.stderr


def test_a_new_file_can_import_its_neighbours(tmp_path):
    text = f"from . import evidence{ASSERTING}"
    done = call_with_new_file(tmp_path, "raft/mine.py", text, lambda: main(RAFT_HUNT))
    assert done.returncode == 1, done.stderr


SHARED = """
from wavetank import always, ghost


@ghost("raft", start=lambda group: 0)
def steps(count, before, action, after):
    return count + 1


@always("raft", ghosts=(steps,))
def steps_are_counted(group, count):
    assert count >= 0


def require_no_leader(group):
    assert not group.leaders(), "a leader"
"""
USES_SHARED = """
from wavetank import always


@always("raft", ghosts=(shared.steps,))
def nobody_leads(group, count):
    assert count >= 0
    shared.require_no_leader(group)
"""


@pytest.mark.parametrize(
    ("file", "statement"),
    [
        ("earlier.py", "from . import shared"),
        ("earlier.py", "import shared"),
        ("then.py", "import shared"),
        ("new/__init__.py", "import wavetank.invariants.shared as shared"),
    ],
)
def test_new_files_can_import_each_other(tmp_path, file, statement):
    (tmp_path / "extension").mkdir()
    (tmp_path / "extension/shared.py").write_text(SHARED)
    done = call_with_new_file(tmp_path, file, statement + USES_SHARED, lambda: main(RAFT_HUNT))
    assert done.returncode == 1, done.stderr
    assert "a leader" in done.stdout


@pytest.mark.costly
@pytest.mark.parametrize("is_imported", [False, True])
def test_a_machine_without_built_in_invariants_checks_a_new_file(tmp_path, is_imported):
    def run():
        if is_imported:
            import_module("wavetank.invariants.mine")

        class Web(KubeMachine):
            start_converged = True
            check_model = False

        with pytest.raises(AssertionError, match="there is a node"):
            Web.TestCase().runTest()
        return 0

    done = call_with_new_file(tmp_path, "mine.py", NEW_INVARIANT, run)
    assert done.returncode == 0, done.stderr


def test_an_assert_works_in_a_built_in_file(tmp_path):
    def run():
        exec(ASSERTING, {"__name__": "wavetank.invariants.raft.elections"})
        return main(RAFT_HUNT)

    done = run_in_fork(run, tmp_path)
    assert done.returncode == 1, done.stderr
    assert "a leader" in done.stdout


def test_every_built_in_file_with_invariants_belongs_to_a_model():
    loaded = {module for each in all_models() for module in invariant_modules_of(each.name)}
    loaded.update(CUSTOM_CONTROLLER_INVARIANTS)
    decorator = re.compile(r"^@(always|transition|history|eventually|sometimes)\(", re.MULTILINE)
    for file in (ROOT / "invariants/built_in.txt").read_text().splitlines()[1:]:
        if decorator.search((ROOT / "invariants" / file).read_text()):
            assert f"wavetank.invariants.{file.removesuffix('.py').replace('/', '.')}" in loaded
