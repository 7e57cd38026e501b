"""The examples and documented programs of earlier releases run unchanged."""

import runpy
import warnings

import pytest

from tests.compat.fixtures import EXHAUSTIVE, FIRST, RELEASES, distinct_releases, label
from tests.support.apart import run_in_fork
from wavetank.cli import main
from wavetank.invariants.renamed import present_name

HUNTS = {
    "own_invariant.py": ("raft", "terms_stay_small"),
    "own_fault.py": ("raft", "the_disk_never_goes_back"),
    "own_controller.py": ("kube", "one_note_a_deployment"),
}


@pytest.mark.slow
@pytest.mark.parametrize("example", HUNTS)
def test_an_example_of_the_first_release_works_inside_a_program(example, tmp_path):
    model, invariant = HUNTS[example]

    def program():
        runpy.run_path(str(FIRST.file(f"examples/{example}")))
        options = ["--invariant", invariant, "--plain", "--budget", "20000", "--no-save"]
        return main(["hunt", "--world", model, *options])

    done = run_in_fork(program, tmp_path)
    assert done.returncode == 1, done.stdout + done.stderr
    assert f"{present_name(invariant)} in " in done.stdout


@pytest.mark.slow
def test_the_command_line_shows_the_warnings_of_an_extension_file(tmp_path):
    def command():
        warnings.resetwarnings()
        warnings.simplefilter("ignore", DeprecationWarning)  # Python's default
        warnings.showwarning = lambda message, *place: print(message)
        return main(["worlds", "--with", str(FIRST.file("examples/own_fault.py"))])

    assert (
        "add_rule is deprecated; use wavetank.core.registration.add_rule"
        in run_in_fork(command, tmp_path).stdout
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    "release, example",
    [
        (release, example)
        for example in ("own_plugin.py", "own_world.py")
        for release in distinct_releases(RELEASES[1:], f"examples/{example}")
    ],
    ids=label,
)
def test_the_other_examples_load(release, example, wavetank):
    done = wavetank("worlds", "--with", str(release.file(f"examples/{example}")))
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(
    "name", ["readme_1", "readme_2", *["raft_1", "state_traces_1"] * EXHAUSTIVE]
)
def test_a_program_in_the_docs_of_the_first_release_runs(name, tmp_path):
    def program():
        runpy.run_path(str(FIRST.file(f"snippets/{name}.py")))
        return 0

    done = run_in_fork(program, tmp_path)
    assert done.returncode == 0, done.stderr


COUNTER = """
from model.api.client import Controller, Reconciled, controller
from model.api.objects import ConfigMap, ObjectMeta
from model.api.requests import Create
from wavetank.extensions import add_controller

def decide(view, answers, key, now):
    names = [] if answers or view.get("ConfigMap", "default", "a") else ["a", "a", "never"]
    return Reconciled(tuple(Create(ConfigMap(ObjectMeta(name))) for name in names), answers)

def count(answers, request, response):
    return (*answers, response.code)

add_controller(Controller("old", ("Deployment", "ConfigMap"), decide, start=(), answered=count))
writes = [Create(ConfigMap(ObjectMeta("b")))]
add_controller(controller("listed", "Service", lambda view, key: writes))

from model.control_plane.work import CatchUp
from wavetank.layers import layer_named

kube = layer_named("kube")
plane = kube.start(kube.config())
for name in ("old", "listed"):
    plane = kube.step(plane, CatchUp(name)).world
assert [each.metadata.name for each in plane.objects("ConfigMap")] == ["a", "b"]
assert plane.processes["old"].memory == (201, 409)
"""


@pytest.mark.slow
def test_old_controllers_keep_their_memory_and_stop_at_the_first_failed_write(wavetank, tmp_path):
    (tmp_path / "old.py").write_text(COUNTER)
    done = wavetank("worlds", "--with", "old.py")
    assert done.returncode == 0, done.stderr
