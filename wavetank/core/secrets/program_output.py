"""Hides passwords in what the user's code prints, logs or raises, also those that no input has.

wavetank's own sentences and quoted source lose only the known values, since ``password=password``
in those is no password. The pytest plugin imports this in every run, so it must not import the
simulator.
"""

from __future__ import annotations

import re

from wavetank.core.secrets.passwords import (
    CREDENTIAL_KEY,
    replace_passwords,
    replace_passwords_in_lists,
)
from wavetank.core.secrets.secret_annotations import REDACTED
from wavetank.core.secrets.secret_texts import hide_in_message, hide_lone_values

_START_OF_REASON = (
    "no|not|must|should|cannot|could|unable|failed|error|invalid|missing|empty|required|expired"
    "|too|unexpected|timeout|timed|connection|context|permission|access|denied|forbidden"
    "|unauthorized|secrets"
)
"""The words with which an error's reason begins. Any other word may be a weak password."""

_ORDINARY_MESSAGE = re.compile(
    r"(?i:token)\W{1,4}\d{1,3}\W{0,2}$|^\s*password [a-z]+ed\r?$"
    rf"|^\W*[\w.-]+: (?i:{_START_OF_REASON})(?:[,.:]?\s*$| [a-z\"])"
)
"""Matches a fencing token, and sentences such as ``password rotated`` or ``secret: not found``."""

_LEVEL = r"(?:\b|(?<=\dm))(?:DEBUG|INFO|WARNING|ERROR|CRITICAL)\b(?:\x1b\[0m|[\] :|-])++"
"""Matches the level of a log record, which a live log has in colour."""

_RECORD = rf".{{0,60}}?{_LEVEL}(?:\S+:\d+ +|(?!(?i:[\w.]*?{CREDENTIAL_KEY}): )[\w.]+: ?)?"
_ERROR = r"[\w.]*(?:Error|Exception|Failed|Skipped): "
_BEFORE_LINE = re.compile(rf"(?m)(^{_RECORD}|^{_ERROR}|(?:\\r)?\\n)")
"""Matches what precedes a quoted line: the start of a log record or of an error, or an escape."""


def hide_in_output(text: str) -> str:
    """Return a text of the user's code without the known values and the forms of passwords."""
    text = replace_passwords_in_lists(_hide_in_lines(hide_in_message(text)), _placeholder)
    parts = _BEFORE_LINE.split(text)
    if len(parts) > 1:  # some forms are recognized only at the start of a line
        parts[::2] = map(_hide_in_lines, parts[::2])
    return "".join(parts)


def hidden_first_line(text: str) -> str:
    """Return the first line of an error, without passwords. One may continue on the next line."""
    return hide_in_output(text).strip().partition("\n")[0]


def _hide_in_lines(text: str) -> str:
    return replace_passwords(hide_lone_values(text), _placeholder, unless=_ORDINARY_MESSAGE)


def _placeholder(_password: str) -> str:
    return REDACTED
