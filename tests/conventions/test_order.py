"""A commit decides the order of the costly tests, and recently changed files come first."""

import os
import subprocess

import pytest

from tests.support.order import RECENT_SECONDS, changed_files, commit_of, in_order_of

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


def test_recent_and_uncommitted_changes_come_first(commit, tmp_path):
    commit(-60, "test_3.py")
    head = commit(0, "test_größe.py")
    (tmp_path / "test_7.py").write_text("edited")
    (tmp_path / "test_new.py").write_text("untracked")
    changed = {"test_3.py", "test_größe.py", "test_7.py", "test_new.py"}
    assert changed_files(head) == changed
    files = sorted({*OLD_FILES, *changed})
    order = in_order_of(head, files)
    assert set(order[:4]) == changed
    assert sorted(order) == files


def test_each_commit_has_an_order_of_its_own_which_it_repeats(commit):
    first = commit(0, "README.md")
    order = in_order_of(first, OLD_FILES)
    second = commit(60, "README.md")
    assert in_order_of(second, OLD_FILES) != order
    assert in_order_of(first, reversed(OLD_FILES)) == order
