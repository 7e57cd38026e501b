"""traces/ can be browsed: the names are the present ones, and the index lists each trace."""

import json
import shutil
import subprocess
import sys

import pytest

from tests.support import shipped_traces as shipped
from tests.support.paths import ROOT


@pytest.mark.slow
def test_the_index_is_current():
    command = [sys.executable, ROOT / "tools" / "traces_reference.py", "--check"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_each_trace_has_a_line_with_a_description_of_its_own():
    lines = shipped.INDEX.read_text("utf-8").splitlines()
    rows = [line.split(" | ") for line in lines if line.startswith("| [")]
    linked = [row[0].partition("](")[2].removesuffix(")") for row in rows]
    assert sorted(linked) == [path.name for path in shipped.shipped_traces()]
    assert len({row[2] for row in rows}) == len(rows)


def test_each_name_has_the_model_the_id_and_the_invariant():
    for path in shipped.shipped_traces():
        fields = json.loads(path.read_text("utf-8"))
        expected = [fields["layer"], fields["defect"], fields["invariant"]]
        assert path.name.split("-")[:-1] == expected


@pytest.mark.parametrize("has_git", [True, False])
def test_a_trace_that_a_user_has_saved_is_not_shipped(has_git, tmp_path, monkeypatch):
    original = shipped.shipped_traces("raft-R3-leader")[0]
    shutil.copy(original, tmp_path)
    if has_git:
        subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)
        subprocess.run(["git", "add", "."], cwd=tmp_path, check=True)
    shutil.copy(original, tmp_path / "raft-R3-leader_completeness-00000000.json")
    monkeypatch.setattr(shipped, "TRACES", tmp_path)
    assert shipped.shipped_traces.__wrapped__() == (tmp_path / original.name,)
