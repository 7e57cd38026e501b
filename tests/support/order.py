"""The order of test files that a commit decides: recently changed files, and then the others."""

import subprocess
from hashlib import sha256

RECENT_SECONDS = 6 * 3600
"""A change is recent if it was committed at most this long before the deciding commit."""


def _git(*arguments):
    command = ["git", "-c", "core.quotePath=false", *arguments]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def commit_of(revision):
    """Return the full hash of a revision, such as ``HEAD``."""
    return _git("rev-parse", "--verify", f"{revision}^{{commit}}").strip()


def recent_files(commit):
    """Return the files that a commit has changed, or another one shortly before it."""
    since = int(_git("log", "--max-count=1", "--format=%ct", commit)) - RECENT_SECONDS
    names = _git("log", f"--since=@{since}", "--name-only", "--no-renames", "--format=", commit)
    return set(filter(None, names.splitlines()))


def uncommitted_files():
    edited = _git("diff", "--name-only", "--no-renames", "HEAD", "--")
    new = _git("ls-files", "--others", "--exclude-standard")
    return {*edited.splitlines(), *new.splitlines()}


def groups_in_order(commit, files):
    """Return the recently changed files, and the others. Only the commit decides their order."""
    recent = recent_files(commit)
    shuffled = sorted(files, key=lambda file: sha256(f"{commit} {file}".encode()).digest())
    return [
        [file for file in shuffled if file in recent],
        [file for file in shuffled if file not in recent],
    ]
