"""Keeps users' text from being executed by a CI runner that reads our output."""

from __future__ import annotations

import re

_GITHUB_COMMANDS = (
    "error|warning|notice|debug|echo|group|endgroup|stop-commands|save-state"
    "|set-(?:env|output)|add-(?:mask|path|matcher)|remove-matcher"
)

_CI_LOG_COMMAND = re.compile(
    rf"^[^\S\n]*:(?=:)|:(?=:(?:{_GITHUB_COMMANDS})(?:::| \w+=))|##\w*\[", re.MULTILINE
)
"""``::`` after a line's indentation, and ``##[`` anywhere (ActionCommand.cs of actions/runner).

Azure Pipelines and TeamCity put a word before the bracket. GitHub's own commands are matched in the
middle of a line too, since a line may be wrapped later.
"""


def escape_log_commands(text: str, escape: str = "\\x{:02x}") -> str:
    """Write one character of each log command as ``escape``, a format for its code point."""
    return _CI_LOG_COMMAND.sub(lambda found: found[0][:-1] + escape.format(ord(found[0][-1])), text)
