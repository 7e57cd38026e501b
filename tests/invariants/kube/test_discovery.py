"""New files under invariants/kube/ are checked without registration, and can be listed."""

import json
from pathlib import Path

import pytest

import wavetank.invariants.kube as kube_package
from tests.support.apart import ProcessResult, run_in_fork
from wavetank.cli import main
from wavetank.core.support.discovery import invariant_modules

pytestmark = pytest.mark.slow

NEW_INVARIANT = '''
from wavetank.invariants.invariant import always


@always("kube", source="test_discovery.py")
def the_cluster_has_no_nodes(plane):
    """The cluster has no nodes."""
    if plane.objects("Node"):
        yield "there is a node"
'''


def run_with_new_file(tmp_path: Path, file: str, *arguments: str) -> ProcessResult:
    """Run a command in a fork in which ``file`` is part of invariants/kube/.

    The file is in a temporary folder that extends the package's path.
    """
    extension = tmp_path / "extension"
    (extension / file).parent.mkdir(parents=True)
    (extension / file).write_text(NEW_INVARIANT)

    def run() -> int:
        kube_package.__path__.append(str(extension))
        invariant_modules.cache_clear()
        return main(arguments)

    return run_in_fork(run, tmp_path)


def listed_subcomponents(done: ProcessResult) -> dict[str, str]:
    """Return the subcomponent of each invariant that ``invariants --json`` printed."""
    assert done.returncode == 0, done.stderr
    return {row["invariant_name"]: row["subcomponent"] for row in json.loads(done.stdout)}


@pytest.mark.parametrize("file", ["no_nodes.py", "capacity/no_nodes.py"])
def test_a_hunt_checks_a_new_file(tmp_path: Path, file: str) -> None:
    done = run_with_new_file(
        tmp_path, file, "hunt", "--world", "kube", "--plain", "--budget", "100", "--seed", "1"
    )
    assert done.returncode == 1, done.stdout + done.stderr
    assert "the_cluster_has_no_nodes" in done.stdout
    assert "there is a node" in done.stdout


def test_a_new_folder_is_a_component(tmp_path: Path) -> None:
    done = run_with_new_file(
        tmp_path, "capacity/no_nodes.py", "invariants", "--component", "capacity", "--json"
    )
    assert listed_subcomponents(done) == {"the_cluster_has_no_nodes": "capacity"}


@pytest.mark.parametrize("component", ["apps", "kube/apps"])
def test_component_selects_one_folder(wavetank, component: str) -> None:
    everything = listed_subcomponents(wavetank("invariants", "--json"))
    selected = listed_subcomponents(wavetank("invariants", "--component", component, "--json"))
    assert "replicaset_converges_to_desired_replicas" in selected
    assert selected == {name: folder for name, folder in everything.items() if folder == "apps"}


def test_component_kube_selects_all_its_folders(wavetank) -> None:
    selected = listed_subcomponents(
        wavetank("invariants", "--component", "kube", "--world", "kube", "--json")
    )
    assert selected["pod_is_bound_at_most_once"] == "apiserver"
    assert "election_safety" not in selected
    assert selected["replicaset_converges_to_desired_replicas"] == "apps"


def test_an_unknown_component_is_rejected(wavetank) -> None:
    done = wavetank("invariants", "--component", "schedular")
    assert (done.returncode, done.stdout) == (2, "")
    assert "unknown component 'schedular'" in done.stderr
    assert "scheduler" in done.stderr
