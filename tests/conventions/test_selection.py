"""A plain ``pytest`` runs the quick tests, a chosen test always runs, and two marks divide them."""

import shutil

import pytest

from tests.docs.test_code_blocks import run, run_preloaded
from tests.support.paths import ROOT
from tests.support.selection import is_private_trace
from tests.support.shipped_traces import TRACES, shipped_traces

pytestmark = pytest.mark.slow

FILES = {
    "pytest.ini": "[pytest]\ntestpaths = tests\nmarkers =\n slow\n costly\n",
    "tests/test_mixed.py": """
import warnings

import pytest


class WeakPassWarning(UserWarning):
    pass


def test_quick(record_property):
    record_property("wavetank hunt", "the summary of a machine")
    warnings.warn(WeakPassWarning("an expected warning"))
    warnings.warn("a surprise")


@pytest.mark.costly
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


@pytest.mark.costly
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("", {"quick"}),
        (".", {"quick"}),
        ("tests/", {"quick"}),
        ("--last-failed", {"quick"}),
        ("-m slow", {"costly", "long"}),
        ("-m 'not slow'", {"quick"}),
        ("-m costly", {"costly"}),
        ("-m 'not costly'", {"quick", "long"}),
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
    assert ("make gate" in output) == (expected == {"quick"} and "-m" not in arguments)


@pytest.mark.costly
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
    "path",
    [
        "compat/test_files.py",
        "test_readme.py",
        "test_shipped_traces.py",
        "test_secret_values.py",
        "guard/test_sockets.py",
    ],
)
def test_the_gate_refuses_a_costly_mark_on_a_test_that_it_must_keep(project, path):
    file = project / "tests" / path
    file.parent.mkdir(exist_ok=True)
    file.write_text("import pytest\n@pytest.mark.costly\ndef test_it(): pass\n")
    code, output = run_preloaded("pytest -m 'not costly'", project)
    assert code == pytest.ExitCode.USAGE_ERROR
    assert f"tests/{path}::test_it must stay in the gate" in output


def test_the_tests_can_run_from_last_to_first(project):
    _, output = run_preloaded("pytest -v --reverse -k test", project)
    assert output.index("test_long") < output.index("test_costly") < output.index("test_quick")


@pytest.mark.costly
def test_a_hang_fails_one_test_even_inside_a_timer_of_wavetank(project):
    conftest = project / "tests/conftest.py"
    conftest.write_text(conftest.read_text() + "\nTIME_LIMIT_SECONDS = 0.5\n")
    (project / "tests/test_hang.py").write_text(
        "import time\n"
        "from wavetank.core.interrupts.deadlines import time_limit\n"
        "def test_hang():\n"
        "    with time_limit(100):\n"
        "        time.sleep(100)\n"
    )
    _, output = run("pytest -k 'hang or costly or timeout'", project)
    assert "Timeout (>0.5s)" in output and "1 failed, 1 passed, 2 deselected" in output, output
