"""A commit decides the order of the costly tests, and recently changed files come first."""

import os
import subprocess

import pytest

from tests.support.order import RECENT_SECONDS, commit_of, groups_in_order, uncommitted_files
from tests.support.runner import JOBS, batches_of

pytestmark = pytest.mark.slow

OLD_FILES = [f"test_{number}.py" for number in range(20)]

START = 1_700_000_000


@pytest.fixture
def commit(tmp_path, monkeypatch):
    """``commit(seconds, *files)`` changes files in a new clone, and returns the commit's hash."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    subprocess.run(["git", "init", "-q"], check=True)

    def make_commit(seconds, *files):
        for file in files:
            (tmp_path / file).write_text(f"{file} at {seconds}")
        monkeypatch.setenv("GIT_COMMITTER_DATE", f"@{START + seconds} +0000")
        subprocess.run(["git", "add", "."], check=True)
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
        subprocess.run(["git", *identity, "commit", "-qm", "Change"], check=True)
        return commit_of("HEAD")

    make_commit(-2 * RECENT_SECONDS, *OLD_FILES)
    return make_commit


def test_recently_changed_files_come_first(commit):
    commit(-60, "test_3.py")
    head = commit(0, "test_größe.py")
    recent, others = groups_in_order(head, [*OLD_FILES, "test_größe.py"])
    assert sorted(recent) == ["test_3.py", "test_größe.py"]
    assert set(others) == set(OLD_FILES) - {"test_3.py"}


def test_each_commit_has_an_order_of_its_own_which_later_changes_leave_alone(commit, tmp_path):
    first = commit(0, "README.md")
    groups = groups_in_order(first, OLD_FILES)
    assert groups_in_order(commit(60, "README.md"), OLD_FILES) != groups
    commit(120, "test_5.py")
    (tmp_path / "test_7.py").write_text("edited")
    (tmp_path / "test_new.py").write_text("untracked")
    assert groups_in_order(first, reversed(OLD_FILES)) == groups
    assert uncommitted_files() == {"test_7.py", "test_new.py"}


def test_every_process_begins_with_recent_files():
    recent = [f"recent_{number}" for number in range(2 * JOBS)]
    others = [f"other_{number}" for number in range(500)]
    batches = list(batches_of([recent, others]))
    assert [file for batch in batches[:JOBS] for file in batch] == recent
    assert [file for batch in batches[JOBS:] for file in batch] == others
