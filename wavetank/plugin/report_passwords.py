"""Finds what the user's code has printed, logged or raised in pytest's output, to hide passwords.

Quoted source and wavetank's own report stay. The latter has hidden the user's texts that it quotes.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from itertools import groupby
from typing import Any

import pytest

from wavetank.core.secrets.passwords import map_passwords
from wavetank.core.secrets.program_output import hide_in_output
from wavetank.core.secrets.secret_annotations import REDACTED
from wavetank.plugin import private_api

COLOUR = re.compile(r"\x1b\[[0-9;]*m")
"""pytest's colours in a comparison or a log line, which look like those in the input."""

_ERROR_MARGIN = re.compile(r"E {3,}")
_NATIVE_FRAME = re.compile(r'[ |]*File "')


def hide_passwords_in(report: Any) -> None:
    """Hide the passwords in a report's captured output, error, reason and properties."""
    report.sections = [
        (title, _hide(text) if title.startswith("Captured ") else text)
        for title, text in report.sections
    ]
    if isinstance(report.longrepr, tuple):  # the file, the line and the reason of a skip
        report.longrepr = (*report.longrepr[:2], _hide(report.longrepr[2]))
    else:
        _hide_in_error(report.longrepr)
    if hasattr(report, "wasxfail"):
        report.wasxfail = _hide(report.wasxfail)
    if properties := getattr(report, "user_properties", None):
        report.user_properties = [
            (name, value if str(name).startswith("wavetank ") else _hide_named(name, value))
            for name, value in properties
        ]


def _hide(text: str) -> str:
    return hide_in_output(COLOUR.sub("", text))


def _hide_named(name: object, value: object) -> object:
    """Hide the passwords in a named value. Its text counts, because JUnit stores that."""
    text = str(value)
    hidden = map_passwords(_hide(text), lambda password: REDACTED, str(name), is_setting=True)
    return value if hidden == text else hidden


def _hide_in_error(part: Any) -> None:
    """Hide the passwords in a part of a report, by changing pytest's objects in place."""
    if type(part) in (list, tuple):
        for each in part:
            _hide_in_error(each)
    elif hasattr(part, "toterminal") and hasattr(part, "__dict__"):
        fields = vars(part)
        _hide_in_error(list(fields.values()))
        for name in fields.keys() & {"message", "longrepr", "errorstring"}:
            fields[name] = _hide(fields[name])
        if "args" in fields:
            part.args = [(name, _hide_argument(name, text)) for name, text in part.args]
        if "lines" in fields:
            part.lines = _hide_in_lines(list(part.lines), getattr(part, "style", "value"))


def _hide_argument(name: str, text: object) -> str:
    return _hide(f"{name} = {text}").partition(" = ")[2]


def _hide_in_lines(lines: list[str], style: str) -> list[str]:
    """Hide all but the source among the lines of one entry of a traceback, or of its variables."""
    if style == "native":
        groups = groupby(lines, lambda line: bool(_NATIVE_FRAME.match(line)))
        texts = ((is_frame, "".join(group)) for is_frame, group in groups)
        return [text if is_frame else _hide(text) for is_frame, text in texts]
    if style == "value":
        return _hide("\n".join(lines)).split("\n") if lines else []
    start = next((n for n, line in enumerate(lines) if _ERROR_MARGIN.match(line)), len(lines))
    margin = min((found[0] for found in map(_ERROR_MARGIN.match, lines) if found), default="")
    message = _hide_in_lines([line.removeprefix(margin) for line in lines[start:]], "value")
    return [*lines[:start], *(margin + line for line in message)]


@contextmanager
def hiding_in_logs(config: pytest.Config) -> Iterator[None]:
    """Hide the passwords in the live log and in ``--log-file``, which no report has."""
    with ExitStack() as stack:
        for handler in private_api.uncaptured_log_handlers(config):
            stack.callback(handler.setFormatter, handler.formatter)
            handler.setFormatter(_HidingFormatter(handler.formatter or logging.Formatter()))
        yield


class _HidingFormatter(logging.Formatter):
    """Leaves the record as it is, for ``caplog`` and the program's own handlers."""

    def __init__(self, formatter: logging.Formatter) -> None:
        super().__init__()
        self._formatter = formatter

    def format(self, record: logging.LogRecord) -> str:
        return hide_in_output(self._formatter.format(record))
