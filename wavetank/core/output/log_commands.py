"""Keeps users' text from being executed by a CI runner that reads our output."""

from __future__ import annotations

import re

_GITHUB_COMMANDS = (
    "error|warning|notice|debug|echo|group|endgroup|stop-commands|save-state"
    "|set-(?:env|output)|add-(?:mask|path|matcher)|remove-matcher"
)

_INLINE_COMMAND = re.compile(rf":(?=:(?:{_GITHUB_COMMANDS})(?:::| \w+=))|##\w*\[")
"""``##[`` anywhere; Azure Pipelines and TeamCity put a word before the bracket.

GitHub's own commands are matched in the middle of a line too, since a line may be wrapped later.
"""

_CI_LOG_COMMAND = re.compile(rf"^[^\S\n]*:(?=:)|{_INLINE_COMMAND.pattern}", re.MULTILINE)
"""Also any ``::`` after a line's indentation (ActionCommand.cs of actions/runner)."""


def escape_log_commands(text: str, escape: str = "\\x{:02x}") -> str:
    """Write one character of each log command as ``escape``, a format for its code point."""
    return _escape_last_character(_CI_LOG_COMMAND, text, escape)


def escape_inline_log_commands(text: str) -> str:
    """Escape log commands in a text that never begins a line."""
    return _escape_last_character(_INLINE_COMMAND, text, "\\x{:02x}")


def escape_log_commands_in_json(text: str) -> str:
    """Escape log commands in JSON, or in a page that embeds it, and keep the strings' values."""
    return _escape_last_character(_INLINE_COMMAND, text, "\\u{:04x}")


def _escape_last_character(pattern: re.Pattern[str], text: str, escape: str) -> str:
    return pattern.sub(lambda found: found[0][:-1] + escape.format(ord(found[0][-1])), text)
