"""The twin of the whole-stack test fails, and its cause follows the lost object down to Raft."""

import shutil

import pytest

from tests.docs.test_code_blocks import run
from tests.support.paths import ROOT


@pytest.mark.costly
def test_a_raft_bug_loses_an_object(tmp_path):
    shutil.copy(ROOT / "examples" / "lost_object.py", tmp_path)
    code, output = run("pytest -q lost_object.py --tank-jobs 1", tmp_path)
    assert code == 1, output
    assert "objects_are_durable is violated" in output
    cause = output.partition("Cause:\n")[2].splitlines()
    assert "has lost acknowledged writes of 1 object" in cause[0]
    assert "without the committed entry" in cause[1]
    assert "triggered by: host cp1 is cut off from the other hosts" in cause[2]
