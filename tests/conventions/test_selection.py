"""A plain ``pytest`` runs the quick tests, and a test that is chosen always runs."""

import shutil

import pytest

from tests.docs.test_code_blocks import run
from tests.paths import ROOT
from tests.selection import is_private_trace
from tests.shipped_traces import TRACES, shipped_traces

pytestmark = pytest.mark.slow

FILES = {
    "pytest.ini": "[pytest]\ntestpaths = tests\nmarkers = slow\n",
    "tests/test_mixed.py": """
import warnings

import pytest


class WeakPassWarning(UserWarning):
    pass


def test_quick(record_property):
    record_property("wavetank hunt", "the summary of a machine")
    warnings.warn(WeakPassWarning("an expected warning"))
    warnings.warn("a surprise")


@pytest.mark.slow
def test_costly():
    pass
""",
    "tests/test_module.py": "import pytest\n\npytestmark = pytest.mark.slow\ndef test_long(): pass",
}


@pytest.fixture
def project(tmp_path):
    (tmp_path / "tests").mkdir()
    shutil.copy(ROOT / "tests" / "selection.py", tmp_path / "tests" / "conftest.py")
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    return tmp_path


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("", {"quick"}),
        (".", {"quick"}),
        ("tests/", {"quick"}),
        ("--last-failed", {"quick"}),
        ("-m slow", {"costly", "long"}),
        ("-k long", {"long"}),
        ("tests/test_module.py", {"long"}),
        ("tests/test_mixed.py", {"quick", "costly"}),
        ("tests/test_mixed.py::test_costly", {"costly"}),
        ("tests tests/test_mixed.py::test_costly", {"quick", "costly", "long"}),
    ],
)
def test_slow_tests_run_only_if_they_are_chosen(project, arguments, expected):
    code, output = run(f"pytest -v {arguments}", project)
    assert code == 0, output
    passed = {name for name in ("quick", "costly", "long") if f"test_{name} PASSED" in output}
    assert passed == expected
    assert ("make test-slow" in output) == (expected == {"quick"})


@pytest.mark.parametrize(
    ("arguments", "is_whole"), [("", False), ("-n 1", False), ("-v", True), ("tests/*d.py", True)]
)
def test_a_run_of_the_suite_prints_only_unexpected_warnings(project, arguments, is_whole):
    _, output = run(f"pytest {arguments}", project)
    assert "UserWarning: a surprise" in output
    assert ("an expected warning" in output) == is_whole
    assert ("the summary of a machine" in output) == is_whole


def test_only_a_trace_that_git_does_not_know_is_private():
    assert is_private_trace(TRACES / "full-replicas_converge-276797f6.json")
    assert not any(map(is_private_trace, (*shipped_traces(), ROOT / "tests" / "test_a.py")))
