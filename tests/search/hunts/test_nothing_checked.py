"""A hunt that checked nothing does not pass, and an extension that does nothing is reported."""

import json

import pytest

from tests.support.paths import ROOT

pytestmark = pytest.mark.slow

RAFT = ("hunt", "--model", "raft", "--plain", "--steps", "20", "--no-save", "--with", "mine.py")

FOR_KUBE = """
from wavetank import always

@always("kube")
def never(cluster):
    assert False
"""
NEVER_NEEDED = """
from wavetank import always

@always("raft", needs=lambda group: len(group.members) == 7)
def for_seven(group):
    assert False
"""
LAMP = """
from wavetank import *

@frozen
class Lamp:
    on: bool = False

@frozen
class Switch(Action):
    pass

rule = Rule(Switch, lambda lamp, _: Transition(Lamp(not lamp.on)), why_not=lambda lamp, _: WHY_NOT)
parts = (Component("lamp", lambda lamp: lamp),)
add_model(Model("lamp", Lamp, lambda lamp: lamp, (rule,), parts, lambda lamp: ()))
"""
LAMP_IS_OFF = """
@always("lamp")
def is_off(lamp):
    assert not lamp.on
"""


@pytest.fixture
def with_file(wavetank, tmp_path):
    def run(text, *arguments):
        (tmp_path / "mine.py").write_text(text)
        return wavetank(*arguments)

    return run


@pytest.mark.parametrize(
    ("text", "why"), [(FOR_KUBE, "it is for kube"), ("def forgotten(group): ...", "it declares no")]
)
def test_inapplicable_extension_file_gets_a_warning(with_file, text, why):
    done = with_file(text, *RAFT)
    assert done.returncode == 0
    assert f"--with mine.py: nothing in it applies to the raft model: {why}" in done.stderr


@pytest.mark.parametrize(
    ("example", "options"),
    [
        ("own_invariant.py", ("--model", "etcd")),
        ("own_fault.py", ()),
        ("own_defect.py", ("--defect", "X1")),
        ("own_plugin.py", ("--model", "kube")),
    ],
)
def test_applicable_extension_file_gets_no_warning(wavetank, example, options):
    file = str(ROOT / "examples" / example)
    done = wavetank("hunt", "--plain", "--steps", "5", "--no-save", "--with", file, *options)
    assert done.returncode != 2, done.stderr
    assert "nothing in it" not in done.stderr


@pytest.mark.costly
@pytest.mark.parametrize("jobs", ["1", "2"])
def test_an_invariant_that_no_configuration_needs_is_undecided(with_file, jobs):
    done = with_file(NEVER_NEEDED, *RAFT, "--invariant", "for_seven", "--jobs", jobs)
    assert done.returncode == 3
    assert "Nothing was checked: for_seven does not apply" in done.stdout
    assert "PASSED" not in done.stdout


@pytest.mark.parametrize(
    ("text", "why"),
    [
        (LAMP.replace("WHY_NOT", "None"), "no invariant applies to the lamp model"),
        (LAMP.replace("WHY_NOT", "'it is stuck'") + LAMP_IS_OFF, "no step was possible"),
    ],
)
def test_a_model_without_invariants_or_steps_is_undecided(with_file, text, why):
    options = ("--model", "lamp", "--steps", "20", "--format", "json", "--no-save")
    done = with_file(text, "hunt", "--with", "mine.py", *options)
    assert done.returncode == 3, done.stderr
    assert json.loads(done.stdout)["untested"] == why


@pytest.mark.costly
def test_a_refinement_that_covers_no_step_is_undecided(wavetank):
    options = ("--plain", "--steps", "100", "--seed", "1", "--no-save")
    done = wavetank("hunt", "--model", "full", "--invariant", "refines_replicas", *options)
    assert done.returncode == 3
    assert "the refinement check covered no step" in done.stdout
    assert wavetank("hunt", "--invariant", "refines_raft", *options).returncode == 0
