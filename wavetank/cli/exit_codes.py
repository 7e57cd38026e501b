"""The exit code of a command that searches for a violation."""

from __future__ import annotations


def exit_code(*, violated: object, interrupted: object, undecided: object) -> int:
    """Return the code of the first outcome that is true, in this order, and otherwise 0."""
    if violated:
        return 1
    if interrupted:
        return 130
    return 3 if undecided else 0
