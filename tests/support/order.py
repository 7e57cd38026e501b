"""The order of test files that a commit decides: recently changed files, and then the others."""

import subprocess
from hashlib import sha256

RECENT_SECONDS = 6 * 3600
"""A change is recent if it was committed this long before the deciding commit, or later."""


def _git(*arguments):
    command = ["git", "-c", "core.quotePath=false", *arguments]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def commit_of(revision):
    """Return the full hash of a revision, such as ``HEAD``."""
    return _git("rev-parse", "--verify", f"{revision}^{{commit}}").strip()


def changed_files(commit):
    """Return the files that have changed shortly before a commit or since, committed or not."""
    since = int(_git("log", "--max-count=1", "--format=%ct", commit)) - RECENT_SECONDS
    before = _git("log", f"--since=@{since}", "--name-only", "--no-renames", "--format=", commit)
    after = _git("diff", "--name-only", "--no-renames", commit, "--")
    new = _git("ls-files", "--others", "--exclude-standard")
    return {*before.splitlines(), *after.splitlines(), *new.splitlines()}


def in_order_of(commit, files):
    """Return the changed files first. A hash shuffles both groups, differently for each commit."""
    changed = changed_files(commit)
    return sorted(
        files, key=lambda file: (file not in changed, sha256(f"{commit} {file}".encode()).digest())
    )
