"""Turns the log records of a procedure into remarks, which a report lists among its calls."""

from __future__ import annotations

import logging
from collections.abc import Callable

from wavetank.core.interception.patches import Patches, calling_frame
from wavetank.stateful.calls.call_recorder import CallRecorder
from wavetank.stateful.calls.call_records import Topic


def follow_logging(
    patches: Patches, calls: CallRecorder, is_program_running: Callable[[], bool]
) -> None:
    """Record what the loggers let through. A further handler would disable ``basicConfig``."""

    def call_handlers(
        real: Callable[..., None], logger: logging.Logger, record: logging.LogRecord
    ) -> None:
        __tracebackhide__ = True
        real(logger, record)  # first, since a handler's filter may redact the record
        if is_program_running():
            origin = calls.origin_of_remark("log", calling_frame())
            topic = Topic.LOGGED_WARNING if record.levelno >= logging.WARNING else Topic.LOGGED
            calls.add_remark(origin, topic, _describe(record), f"{record.pathname}:{record.lineno}")

    patches.replace(logging.Logger, callHandlers=call_handlers)


def _describe(record: logging.LogRecord) -> str:
    """Return a record's level, logger and message, and its exception without the traceback."""
    try:
        text = record.getMessage()
        error = record.exc_info[1] if record.exc_info else None
        if error is not None:
            text += f" ({type(error).__name__}{str(error) and ': '}{error})"
    except Exception:  # the handlers have already reported that
        text = str(record.msg)
    return f"{record.levelname} {record.name}: {text}"
