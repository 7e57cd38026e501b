"""Tells the failed calls that may explain a failure from those that the code has handled.

A program often asks for an object, gets 404, and then creates it. So an error of the Kubernetes
API counts as handled once a later request about the same object succeeds, unless it was injected.
A read does not make up for a change that has failed.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from wavetank.stateful.calls.call_records import CallRecord
from wavetank.stateful.user_code.call_sites import method_of

_SUBRESOURCE = re.compile(r"^([^/]+/[^/ ]+)/\w+")

_CHANGES = ("api.update", "api.patch", "api.delete")
_READS = ("api.get", "api.list", "api.watch", "api.watch_events", "api.log_lines")


class _Failure(NamedTuple):
    sentence: str
    is_change: bool


class FailedCalls:
    """The calls of a procedure that have returned an error, and are not handled."""

    def __init__(self) -> None:
        self._failures: dict[str | None, _Failure] = {}  # by object, oldest first

    @property
    def last(self) -> str:
        """The latest unhandled failure as a sentence, or ""."""
        return next((each.sentence for each in reversed(self._failures.values())), "")

    def note_failure(self, call: CallRecord, reason: str) -> None:
        """Record that a call has returned an error."""
        key = None if call.injected else _object_of(call)
        sentence = f"{call.name} on {call.programs_line} returned: {reason}"
        self._failures.pop(key, None)
        self._failures[key] = _Failure(sentence, method_of(call.name) in _CHANGES)

    def note_success(self, call: CallRecord) -> None:
        """Forget the error of the last request about this call's object, if that handles it."""
        key = _object_of(call) if self._failures else None
        if key is None or key not in self._failures:
            return
        if not self._failures[key].is_change or method_of(call.name) not in _READS:
            del self._failures[key]


def _object_of(call: CallRecord) -> str | None:
    """Return a text such as ``pods/web in shop``, or None if the call is no request of the API."""
    return _SUBRESOURCE.sub(r"\1", call.target) if call.name.startswith("api.") else None
