"""The bundled recordings differ from the model exactly where ``known_differences.yaml`` says."""

import ast
from importlib.resources import files

import pytest

from tests.selftest.conformance import known_differences
from tests.selftest.conformance.known_differences import (
    CAUSES,
    RECORDED,
    listed_differences,
    unexpected_differences,
)
from tests.support.real_programs import slow
from wavetank.selftest.conformance.kubelet.suite import KubeletSuite
from wavetank.stateful.differences.detected import DETECTED
from wavetank.stateful.differences.listed import EARLY, FIXED_UPSTREAM, LISTED

FILES = sorted(RECORDED.rglob("*.jsonl.gz"))
OF_KUBELET = [path for path in FILES if path.name.startswith("kubelet")]
NAMES = [
    path.relative_to(RECORDED).as_posix().removesuffix(".jsonl.gz")
    for path in FILES
    if path not in OF_KUBELET
]
STRIDES = {"apiserver": 29, "cluster": 47, "validation": 23, "workloads": 2}
"""The quick test replays every n-th case of these suites' fresh recordings."""


def test_every_cause_describes_both_sides_and_names_existing_recordings():
    for cause in CAUSES:
        assert cause.keys() - {"harmless", "warns", "listed"} == {
            "kubernetes",
            "model",
            "recordings",
        }
        assert cause["recordings"] and cause["recordings"].keys() <= set(NAMES)


def test_every_listed_cause_has_its_row_in_the_manual():
    listed = {each["listed"] for each in CAUSES if "listed" in each}
    assert listed <= {each.name for each in (*DETECTED, *LISTED, *EARLY, *FIXED_UPSTREAM)}


@pytest.mark.slow
def test_every_quoted_warning_exists():
    modules = (
        *("stateful/differences/controllers", "stateful/differences/invalid_objects"),
        *("manifests/inventory/differences", "manifests/unsimulated"),
    )
    sources = ((files("wavetank") / f"{each}.py").read_text(encoding="utf-8") for each in modules)
    nodes = (node for source in sources for node in ast.walk(ast.parse(source)))
    texts = "\n".join(str(each.value) for each in nodes if isinstance(each, ast.Constant))
    assert [each["warns"] for each in CAUSES if each.get("warns", "") not in texts] == []


@pytest.mark.costly
@pytest.mark.parametrize("name", [each for each in NAMES if each.startswith("fresh/")])
def test_a_sample_of_each_fresh_recording_differs_only_as_listed(name):
    pytest.importorskip("cel", reason="pip install 'wavetank[cel]'")
    every = STRIDES.get(name.removeprefix("fresh/").partition("_")[0], 1)
    assert unexpected_differences(name, every) == []


@slow
@pytest.mark.parametrize("name", NAMES)
def test_a_whole_recording_differs_only_as_listed(name):
    assert unexpected_differences(name) == []


@slow
@pytest.mark.parametrize("path", OF_KUBELET, ids=lambda path: path.name)
def test_kubelet_scenarios_differ_only_as_they_state(path):
    for scenario, (result,) in KubeletSuite().run_all([path]).runs:
        assert result.agrees != ("differs" in scenario), scenario["name"]
        assert result.agrees or result.is_known, result.difference()


@pytest.mark.slow
def test_a_new_difference_fails_and_so_does_one_that_is_gone(monkeypatch):
    wrong = listed_differences("reads_1.34") ^ {("versions", 22), ("versions", 2)}
    monkeypatch.setattr(known_differences, "listed_differences", lambda recording: wrong)
    new, gone = unexpected_differences("reads_1.34")
    assert new.startswith("new difference: --- versions, step 22")
    assert gone == "versions, 2: listed, but no longer differs"
