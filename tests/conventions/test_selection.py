"""A plain ``pytest`` runs the quick tests, a chosen test always runs, and a tier runs its own."""

import json
import shutil

import pytest

from tests.docs.test_code_blocks import run, run_preloaded
from tests.support.durations import DURATIONS, format_durations
from tests.support.paths import ROOT
from tests.support.selection import is_private_trace
from tests.support.shipped_traces import TRACES, shipped_traces
from tests.support.tiers import GATE_SECONDS, RELEASE_TESTS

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
    shutil.copy(ROOT / "tests/support/selection.py", tmp_path / "tests" / "conftest.py")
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
    code, output = run_preloaded(f"pytest -v {arguments}", project)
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


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("--tier=gate", {"quick", "long"}),
        ("--tier=gate tests/test_mixed.py", {"quick"}),
        ("--tier=all", {"quick", "costly", "long"}),
        ("--tier=long", {"costly"}),
        ("--tier=long-1", {"costly"}),
        ("--tier=long-2", set()),
        ("--tier=landing", {"quick", "long"}),
        ("--tier=landing tests/test_module.py", {"long"}),
        ("--tier=release", {"costly"}),
    ],
)
def test_a_tier_runs_its_own_tests(project, arguments, expected):
    durations = {"tests/test_mixed.py::test_costly": GATE_SECONDS + 1}
    (project / DURATIONS).parent.mkdir(exist_ok=True)
    (project / DURATIONS).write_text(format_durations(durations))
    listed = "# A comment\n\ntests/test_mixed.py::test_costly\ntests/test_mixed.py::test_quick\n"
    (project / RELEASE_TESTS).write_text(listed)
    _, output = run_preloaded(f"pytest -v {arguments}", project)
    passed = {name for name in ("quick", "costly", "long") if f"test_{name} PASSED" in output}
    assert passed == expected, output
    assert ("1 slow tests" in output) == ("long" in expected)


def test_a_tier_says_what_it_skipped_and_records_what_passed(project):
    (project / "tests/test_other.py").write_text(
        "import pytest\n"
        "def test_skipped(): pytest.skip('needs helm')\n"
        "def test_failed(): assert False\n"
    )
    (project / "log").write_text("an earlier run\n")
    _, output = run("pytest -n 1 --tier=gate --record-durations=log", project)
    assert "1 skipped: needs helm" in output
    assert "\nfailed: tests/test_other.py::test_failed\n" in output
    recorded = [json.loads(line)[0] for line in (project / "log").read_text().splitlines()]
    assert recorded == [
        "tests/test_mixed.py::test_quick",
        "tests/test_mixed.py::test_costly",
        "tests/test_module.py::test_long",
    ]


def test_a_hang_fails_one_test_even_inside_a_timer_of_wavetank(project):
    conftest = project / "tests/conftest.py"
    conftest.write_text(conftest.read_text() + "\nBASE_TIME_LIMIT = 0.5\n")
    (project / "tests/test_hang.py").write_text(
        "import time\n"
        "from wavetank.core.interrupts.deadlines import time_limit\n"
        "def test_hang():\n"
        "    with time_limit(100):\n"
        "        time.sleep(100)\n"
    )
    _, output = run("pytest -k 'hang or costly or timeout'", project)
    assert "Timeout (>0.5s)" in output and "1 failed, 1 passed, 2 deselected" in output, output
