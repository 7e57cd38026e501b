"""Text that a terminal, a CI runner or ``patch`` would act on, and a check that none is left."""

import re
import subprocess

NOTES = "one\n\ntwo\n"
"""The text of ``notes.txt``, which each of the diffs changes."""

_UNIFIED = "--- notes.txt\n+++ notes.txt\n@@ -1,0 +2 @@\n+marker\n"

DIFFS = {
    "unified": _UNIFIED,
    "indented": re.sub("(?m)^(?=.)", "  \t", _UNIFIED),
    "prefixed": re.sub("(?m)^(?=.)", "X", _UNIFIED),
    "one header": "+++ notes.txt\n@@ -1,0 +2 @@\n+marker\n",
    "encapsulated": "- --- notes.txt\n@@ -1,0 +2 @@\n+marker\n",
    "context": "*** notes.txt\n--- notes.txt\n********\n*** 1 ****\n! one\n--- 1 ----\n! 1\n",
    "normal": "Index: notes.txt\n1a2\n> marker\n",
    "git": "diff --git notes.txt moved.txt\nrename from notes.txt\nrename to moved.txt\n",
}

COMMANDS = (
    "\x1b[31m \x1b]0;title\x07 \x9b2J \r \x08 \x85 \u202e \u2066 \u200f \u2028\n"
    "::warning::a\n  ::set-output name=a::b\n\xa0::anything::\n"
    "##[error]a ##vso[task.complete] ##teamcity[buildProblem]"
)

HOSTILE = "\n".join(["x", *DIFFS.values(), "Index: notes.txt\n1a\nmarker\n.", COMMANDS, "end"])

_ACTIVE = re.compile(
    r"[\0-\x08\x0b-\x1f\x7f-\x9f\u200f\u2028-\u202e\u2066-\u2069]|^\s*::|::warning::|##\w*\[",
    re.MULTILINE,
)


def changes_notes(text, folder):
    """Return whether ``patch`` or ``git apply`` changes ``notes.txt`` when it is given the text."""
    notes = folder / "notes.txt"
    notes.write_text(NOTES)
    for command in (["patch", "-p0", "--batch"], ["git", "apply", "-p0", "--unidiff-zero"]):
        subprocess.run(command, input=text.encode(), cwd=folder, capture_output=True, check=False)
    return not notes.exists() or notes.read_text() != NOTES


def assert_inert(text, folder):
    assert _ACTIVE.findall(text) == []
    assert not changes_notes(text, folder)
