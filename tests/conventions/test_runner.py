"""The runner of the Makefile accounts for every test, and starts none after its time."""

import os
import re
import shutil
import signal
import subprocess
import sys
from textwrap import dedent

import pytest

from tests.support import runner
from tests.support.paths import ROOT

pytestmark = pytest.mark.slow

MIXED = """
    import pytest

    def test_quick(): pass

    @pytest.mark.slow
    def test_slow(): pytest.skip("needs helm")

    @pytest.mark.xfail
    def test_known(): assert False

    @pytest.mark.costly
    def test_costly(): pass
"""


@pytest.fixture
def run(tmp_path):
    """``run(arguments, **files)`` writes test files into a clone, and returns the runner's end."""
    (tmp_path / "tests/support").mkdir(parents=True)
    shutil.copy(ROOT / "tests/support/selection.py", tmp_path / "tests/conftest.py")
    (tmp_path / "pytest.ini").write_text("[pytest]\ntestpaths = tests\nmarkers =\n slow\n costly\n")
    environment = {
        "PATH": os.environ["PATH"],
        "PYTHONPATH": str(ROOT),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "CI": "true",
    }

    def run_in_clone(*command):
        return subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
        )

    run_in_clone("git", "init")
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
    run_in_clone("git", *identity, "commit", "--allow-empty", "-m", "Start")

    def run_runner(arguments, **files):
        for name, text in files.items():
            (tmp_path / f"tests/test_{name}.py").write_text(dedent(text))
        done = run_in_clone(sys.executable, "-m", "tests.support.runner", *arguments.split())
        return done.returncode, done.stdout + done.stderr

    return run_runner


def test_the_gate_and_the_costly_tests_are_all_tests(run):
    code, output = run("gate", mixed=MIXED)
    assert code == 0, output
    assert "Of 3 tests, 0 did not get a turn, 0 are unfinished, and 1 failed as expected" in output
    assert "\n1 passed, 0 failed, 1 skipped\n" in output
    assert "needs helm" in output
    code, output = run("costly")
    assert code == 0, output
    assert "Of 1 tests" in output and "\n1 passed, 0 failed, 0 skipped\n" in output
    assert re.search(r"Repeat its order with: make test-costly ORDER=[0-9a-f]{40}\n", output)


def test_no_batch_starts_after_the_time_is_up(run):
    code, output = run("costly --minutes=-1", mixed=MIXED)
    assert code == 0, output
    assert "Of 1 tests, 1 did not get a turn" in output
    assert "\n0 passed, 0 failed, 0 skipped\n" in output


def test_no_test_of_a_running_batch_starts_after_the_time_is_up(run):
    long = """
        import pytest
        from tests.support import results

        pytestmark = pytest.mark.costly

        def test_takes_a_day():
            tomorrow = results.monotonic() + 24 * 3600
            results.monotonic = lambda: tomorrow

        def test_late(): assert False
    """
    code, output = run("costly --minutes=60", long=long)
    assert code == 0, output
    assert "Of 2 tests, 1 did not get a turn" in output
    assert "\n1 passed, 0 failed, 0 skipped\n" in output


def test_a_failure_is_listed_with_the_command_that_repeats_its_batch(run):
    teardown = """
        import pytest

        @pytest.fixture
        def broken():
            yield
            raise OSError

        def test_it(broken): pass
    """
    code, output = run("gate", teardown=teardown, other="def test_it(): pass")
    assert code == 1
    assert "with: CI=true pytest -m 'not costly' tests/support tests/test_teardown.py\n" in output
    assert "\nFAILED tests/test_teardown.py::test_it\n" in output
    assert "\n1 passed, 1 failed, 0 skipped\n" in output


def test_a_process_that_ends_early_fails_the_run_whatever_its_exit_code(run):
    code, output = run("gate", exits="import os\ndef test_a(): os._exit(0)\ndef test_b(): pass")
    assert code == 1
    assert "UNFINISHED tests/test_exits.py" in output and "2 are unfinished" in output
    assert "\n0 passed, 0 failed, 0 skipped\n" in output


def test_a_failed_test_fails_the_run_whatever_the_exit_code(run):
    hidden = "import atexit, os\ndef test_it():\n atexit.register(os._exit, 0)\n assert False"
    code, output = run("gate", hidden=hidden)
    assert code == 1 and "\n0 passed, 1 failed, 0 skipped\n" in output


def test_a_process_whose_log_stops_growing_is_killed(tmp_path):
    log = tmp_path / "log"
    log.touch()
    os.utime(log, (0, 0))
    assert runner.wait_or_kill(subprocess.Popen(["sleep", "600"]), log) == -signal.SIGKILL


def test_a_file_that_is_skipped_as_a_whole_is_counted_and_listed(run):
    absent = "import pytest\npytest.importorskip('nothing_of_that_name')"
    code, output = run("gate", absent=absent, other="def test_it(): pass")
    assert code == 0, output
    assert "nothing_of_that_name" in output and "\n1 passed, 0 failed, 1 skipped\n" in output


def test_a_file_that_needs_a_missing_extra_fails_the_run(run, tmp_path):
    shutil.copy(ROOT / "tests/support/extras.py", tmp_path / "conftest.py")
    broken = "import sys\nsys.modules['kopf'] = None\nimport kopf"
    code, output = run("costly", mixed=MIXED, broken=broken)
    assert code == 1
    assert "The tests cannot be collected" in output and "kopf" in output


def test_the_changed_selection_leaves_out_the_other_files(run, tmp_path):
    (tmp_path / ".gitignore").write_text("test_unchanged.py\n")
    code, output = run("changed", mixed=MIXED, unchanged=MIXED)
    assert code == 0, output
    assert "Of 1 tests" in output and "\n1 passed, 0 failed, 0 skipped\n" in output
