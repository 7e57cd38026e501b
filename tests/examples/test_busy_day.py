"""A small day passes, and its twin fails because of the missing hook."""

import re
import shutil

import pytest

from tests.docs.test_code_blocks import run_preloaded
from tests.support.paths import ROOT


@pytest.mark.costly
def test_the_day_fails_only_without_the_hook(tmp_path):
    shutil.copy(ROOT / "examples" / "busy_day.py", tmp_path)
    (tmp_path / "conftest.py").write_text('import os\nos.environ["DEPLOYS"] = "6"\n')
    _, output = run_preloaded("pytest -q busy_day.py", tmp_path)
    assert "1 failed, 1 passed in" in output, output
    assert "6 of 6 deploys" in output
    assert "FAILED busy_day.py::test_day_without_one_hook" in output
    assert re.search(r"app1\b.* no preStop", " ".join(output.split())), output
