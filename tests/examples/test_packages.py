"""The frame of examples/packages. `make test-packages` runs the examples themselves."""

import re
import shutil
from pathlib import Path

import pytest

from tests.support.apart import run_pytest_in_fork

PACKAGES = Path(__file__).parents[2] / "examples" / "packages"

TESTS = """
import pytest

defect = pytest.mark.defect(check="both lead", event="is cut off")

@defect
def test_stated_reason():
    pytest.fail("both lead, after one is cut off", pytrace=False)

@defect
def test_other_event():
    pytest.fail("both lead, after one pauses", pytrace=False)

@defect
def test_repaired():
    pass

def test_without_reason():
    pytest.fail("both lead", pytrace=False)
"""


def test_the_page_links_each_test_and_no_other():
    page = (PACKAGES / "README.md").read_text("utf-8")
    tests = {
        (name, path.relative_to(PACKAGES).as_posix())
        for path in PACKAGES.glob("*/test_*.py")
        for name in re.findall(r"(?m)^(?:async )?def (test_\w+)", path.read_text("utf-8"))
    }
    assert tests
    assert set(re.findall(r"\[`(test_\w+)`\]\((.+?)\)", page)) == tests


@pytest.mark.costly
def test_an_example_must_fail_for_its_stated_reason(tmp_path):
    for name in ("conftest.py", "pytest.ini"):
        shutil.copy(PACKAGES / name, tmp_path)
    (tmp_path / "test_it.py").write_text(TESTS)
    result = run_pytest_in_fork(tmp_path, "-q")
    result.assert_outcomes(xfailed=1, failed=3)
    result.stdout.fnmatch_lines(
        [
            "The test fails for another reason: its report lacks 'is cut off'.",
            "The test no longer finds its defect.",
            "The test needs @pytest.mark.defect*",
        ]
    )
