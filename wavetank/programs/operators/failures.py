"""The signs that an operator is failing: rejected requests, errors in its log, and back-off.

Correct operators fail for a while, and provoke some errors on purpose. So a rejection is forgotten
when the request succeeds or a user changes something, and repetitions are counted only since the
cluster last changed.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from itertools import pairwise
from typing import Any

from attrs import define

from wavetank.http_api.handler import IncomingRequest, ServerResponse, WatchStream
from wavetank.invariants.statements import Symptom, attach_symptom, generalize_field_path
from wavetank.model.api.json_text import parse_json_object
from wavetank.programs.operators.request_text import describe_error, resource_of

FUTILE_RETRY_THRESHOLD = 3
"""Attempts, with no change in between, that show that a request is retried in vain."""
STALE_CACHE_RETRY_THRESHOLD = 5
"""Like ``FUTILE_RETRY_THRESHOLD``, for errors that a cache causes until it has caught up."""
MAX_MESSAGE_LENGTH = 300
WRITE_METHODS = ("POST", "PUT", "PATCH")

_TRANSIENT_CODES = (410, 429, 501, 504)
"""An expired or future resourceVersion, a denied eviction, and what is not simulated."""
_EXPECTED_REJECTION = re.compile("being terminated|no new finalizers|can not be less than")
"""Rejections that are the user's doing: a deletion, or the shrinking of a claim."""

_ERROR_LOG_LINE = re.compile(
    r"\b(ERROR|FATAL|CRITICAL)\b|^[EF]\d{4} |level\W{1,3}(error|fatal)|\w(Error|Exception)(:|$)"
    r"|(?i:\berror:|^error\b|\bfailed( to\b|:)|\b(cannot|could not|unable to) \w)"
)
_INFO_OR_DEBUG_LOG_LINE = re.compile(
    r"\b(INFO|DEBUG)\b|^I\d{4} |level\W{1,3}(info|debug)|(?i:(rejected|write|post an) event)|^\s"
)
_CONFLICT_ERROR = re.compile(r"\b409\b|already ?exists|conflict|has been modified", re.IGNORECASE)
_NOT_FOUND_ERROR = re.compile(r"\b404\b|not ?found|could not find|being terminated", re.IGNORECASE)
_UNREACHABLE_ERROR = re.compile(
    r"connection ?refused|no such host|dial (tcp|udp)|no route to host|network is unreachable"
    r"|i/o timeout|name or service not known|name resolution|E(CONNREFUSED|NOTFOUND|AI_AGAIN)"
    r"|(cannot|could not|failed to|unable to) (connect|reach)",
    re.IGNORECASE,
)
_LOG_CONTEXT_FIELDS = re.compile(r'"controllerGroup":.*"reconcileID": ?"[^"]*", ?')
"""What controller-runtime logs before the error itself."""
_KOPF_HANDLER_SUCCESS = re.compile(r"\bHandler '([^']+)' succeeded")
"""See ``execute_handler_once`` in kopf/_core/actions/execution.py. A timer is logged as one."""
_NUMBER_OR_ID_PATTERN = re.compile(r"[\da-f-]*\d[\da-f-]*")


@define
class RejectedRequest:
    """The last response to a request that has not succeeded.

    - ``method``, ``target``: the request, with the name of its object or else its path.
    - ``words``: the request, its status code and the API server's message.
    - ``is_permanent``: whether it is an error whatever the operator intends. A 404 or 409 may be
      the answer that it hoped for.
    - ``attempts``: how often it was sent since the cluster last changed.
    - ``is_apply``: whether it is a server-side apply, which may create its object.
    """

    method: str
    target: str
    code: int
    words: str
    is_permanent: bool
    attempts: int = 0
    is_apply: bool = False

    def is_due(self, *, exists: bool) -> bool:
        """Return whether the request is still of use, given whether its object exists."""
        if self.method == "POST":
            return not exists or self.code == 409 or " of " in self.target
        return exists or self.is_apply or self.method in ("GET", "HEAD") or self.code == 404

    @property
    def is_idiom(self) -> bool:
        """Whether the request may only have tested for the object's existence."""
        idioms = (("GET", 404), ("HEAD", 404), ("DELETE", 404), ("POST", 409))
        return (self.method, self.code) in idioms and not self.is_permanent

    @property
    def is_lost_race(self) -> bool:
        """Whether the failure is a conflict that the operator had no need to retry."""
        return self.code == 409 and self.attempts < FUTILE_RETRY_THRESHOLD


def _rejected_fields(status: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the fields that a Status names as the causes of a rejection."""
    causes = (status.get("details") or {}).get("causes") or ()
    return tuple(sorted({generalize_field_path(each.get("field", "")) for each in causes}))


class OperatorFailures:
    """The failures of the operator in one run.

    - ``clock``: returns the operator's time.
    - ``conceal``: removes the values of Secrets from a text.
    - ``read_log``: returns the operator's output from an offset on. The runner sets it.
    - ``rejections``: the requests whose last attempt failed, by method and target.
    - ``denied_reads``: the time of the last HTTP 403 for each target of a GET.
    - ``last_error``: the last error that the operator logged, or "".
    - ``logged_handlers``: the ids of the kopf handlers that its log names.
    """

    def __init__(self, clock: Callable[[], float], conceal: Callable[[str], str]) -> None:
        self.clock = clock
        self._conceal = conceal
        self.read_log: Callable[[int], bytes] = lambda offset: b""
        self.rejections: dict[tuple[str, str], RejectedRequest] = {}
        self.denied_reads: dict[str, float] = {}
        self.last_error = ""
        self.logged_handlers: set[str] = set()
        self._offset = 0
        self._errors: Counter[str] = Counter()
        self._lines: dict[str, str] = {}
        self._all_lines: set[str] = set()
        self._sent: dict[str, list[float]] = {}

    def note_response(
        self,
        request: IncomingRequest,
        answer: ServerResponse | WatchStream,
        target: str,
        is_served: Callable[[], bool],
    ) -> None:
        """Record a response that no fault has caused.

        ``is_served`` says whether a 404 is about an object, not about a version or subresource.
        """
        method = request.method
        (path, _, query) = request.target.partition("?")
        before = self.rejections.pop((method, target), None)
        if isinstance(answer, WatchStream):
            return
        self._sent.setdefault(f"{method} {target}", []).append(self.clock())
        if (code := answer.code) < 400 or code in _TRANSIENT_CODES or "dryRun=" in query:
            return
        status = parse_json_object(answer.content.decode(errors="replace")) or {}
        message = status.get("message", "")
        if _EXPECTED_REJECTION.search(str(message)):
            return
        content_type = request.headers.get("content-type", "")
        is_test = "json-patch" in content_type and b'"test"' in request.body
        is_permanent = code not in (404, 409) and not (code == 422 and is_test)
        is_permanent |= code == 404 and method in WRITE_METHODS and not is_served()
        words = attach_symptom(
            f"{method} {path} gets {describe_error(path, code, message)}",
            Symptom(
                "rejected", resource_of(request), _rejected_fields(status), (method, str(code))
            ),
        )
        if (method, code) == ("GET", 403):
            self.denied_reads[target] = self.clock()
        attempts = 1 + (0 if before is None else before.attempts)
        self.rejections[method, target] = RejectedRequest(
            method, target, code, words, is_permanent, attempts, "apply-patch" in content_type
        )

    def note_write(self, target: str) -> None:
        """Record that an object has been written or deleted, if not by the request that failed."""
        for method in (*WRITE_METHODS, "DELETE"):
            self.rejections.pop((method, target), None)

    def note_error(self, line: str) -> None:
        """Record an error that the operator has logged."""
        line = " ".join(line.split())
        key = _NUMBER_OR_ID_PATTERN.sub("", line)
        self._errors[key] = self._errors.pop(key, 0) + 1
        self.last_error = self.quote(line)
        self._lines[key] = line
        self._all_lines.add(line)

    def quote(self, line: str) -> str:
        """Return a line of the log as reports show it."""
        cut = self._conceal(_LOG_CONTEXT_FIELDS.sub("", line))
        return f"{cut[:MAX_MESSAGE_LENGTH]}..." if len(cut) > MAX_MESSAGE_LENGTH else cut

    def follow_log(self) -> None:
        """Record the errors among the lines that the operator has printed since the last call."""
        text = self.read_log(self._offset)
        text = text[: text.rfind(b"\n") + 1]
        self._offset += len(text)
        for line in text.decode(errors="replace").splitlines():
            self.logged_handlers.update(_KOPF_HANDLER_SUCCESS.findall(line))
            if _ERROR_LOG_LINE.search(line) and not _INFO_OR_DEBUG_LOG_LINE.search(line):
                self.note_error(line)

    def switch_log(self, read_log: Callable[[int], bytes]) -> None:
        """Follow the log of another process, and forget the failures of the previous one."""
        self.note_change()
        self.rejections.clear()
        self.read_log = read_log
        self._offset = 0
        self.last_error = ""

    def note_change(self) -> None:
        """Count anew, because the cluster has changed and the next attempt may succeed."""
        self.follow_log()
        for each in (self._errors, self._lines, self._sent):
            each.clear()
        for rejection in self.rejections.values():
            rejection.attempts = 0

    @property
    def errors(self) -> list[str]:
        """The errors that no change has followed, except what may be a lost race."""
        return [
            line
            for key, times in self._errors.items()
            for line in (self._lines[key],)
            if times >= STALE_CACHE_RETRY_THRESHOLD
            or not (_CONFLICT_ERROR.search(line) or _NOT_FOUND_ERROR.search(line))
        ]

    @property
    def is_unreachable(self) -> bool:
        """Whether the operator has logged a failed connection that no change has followed."""
        return any(map(_UNREACHABLE_ERROR.search, self._lines.values()))

    @property
    def is_backing_off(self) -> bool:
        """Whether the operator repeats a request with ever longer delays, as after errors."""
        for times in self._sent.values():
            streak = 0
            for one, other in pairwise(b - a for a, b in pairwise(times)):
                streak = streak + 1 if 1.4 * one < other < 2.6 * one else 0
                if streak >= STALE_CACHE_RETRY_THRESHOLD - 1:
                    return True
        return False

    @property
    def is_insisting(self) -> bool:
        """Whether the operator keeps repeating a request that cannot succeed."""
        return any(
            r.is_permanent and r.attempts >= FUTILE_RETRY_THRESHOLD
            for r in self.rejections.values()
        )

    def has_error_about(self, name: str) -> bool:
        """Return whether any error that the operator has logged in this run mentions ``name``."""
        mention = re.compile(rf"(?<![\w.-]){re.escape(name)}(?![\w-])")
        return any(map(mention.search, self._all_lines))

    def is_stuck_on(self, rejection: RejectedRequest) -> bool:
        """Return whether the operator takes a 404 or 409 for an error, and keeps retrying."""
        if rejection.attempts < FUTILE_RETRY_THRESHOLD - 1:
            return False
        if errors := self.errors:
            pattern = _NOT_FOUND_ERROR if rejection.code == 404 else _CONFLICT_ERROR
            name = re.split("[ /]", rejection.target)[-1]
            return any(pattern.search(line) and name in line for line in errors)
        return self.is_backing_off and rejection is next(reversed(self.rejections.values()))

    def rejected_for_ever(self, *, is_disturbed: bool) -> Iterator[RejectedRequest]:
        """Yield the requests that the operator needs, and that will never succeed.

        Without faults, a write that is rejected once and never made good has been given up.
        """
        for each in self.rejections.values():
            is_read = each.method in ("GET", "HEAD")
            if each.target.startswith("Event "):
                continue  # they are sent on a best-effort basis
            if each.is_permanent:
                is_retried = each.attempts >= FUTILE_RETRY_THRESHOLD
                is_failing = bool(self.errors) or self.is_backing_off
                if (is_retried and is_failing) if is_read else (is_retried or not is_disturbed):
                    yield each
            elif each.code == 409 and (
                self.is_stuck_on(each)
                or (each.attempts >= STALE_CACHE_RETRY_THRESHOLD and not each.is_idiom)
            ):
                yield each
