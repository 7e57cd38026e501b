"""Keeps users' text from being executed by a CI runner that reads our output."""

from __future__ import annotations

import re

_CI_LOG_COMMAND = re.compile(r"^[^\S\n]*:(?=:)|##(?:vso)?\[", re.MULTILINE)
"""``::`` after a line's indentation, and ``##[`` anywhere (ActionCommand.cs of actions/runner)."""


def escape_log_commands(text: str, escape: str = "\\x{:02x}") -> str:
    """Write one character of each log command as ``escape``, a format for its code point."""
    return _CI_LOG_COMMAND.sub(lambda found: found[0][:-1] + escape.format(ord(found[0][-1])), text)
