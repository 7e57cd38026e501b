"""The record of each call that a procedure makes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from enum import Enum, auto
from typing import Any, Self

from attrs import define, evolve, field, fields, has

from wavetank.core.traces.places import TEST_NAME, Injection, Interruption
from wavetank.model.apiserver.requests import Response
from wavetank.stateful.calls.concurrency.call_texts import describe_response
from wavetank.stateful.user_code.call_sites import (
    STATE_READ,
    CallSite,
    SourceLine,
    describe_injection,
    is_users_file,
    method_of,
)

NOT_RETURNED = "did not return"
NOTHING_TO_CHANGE = "False (nothing to change)"

_NAMING_KEYWORDS = ("host", "node", "name", "namespace", "zone")
"""The text of any other keyword argument may be a credential."""


@define
class CallRecord:
    """One call, with its ``name`` and ``site``.

    - ``second``: when it began, counted from the start of the procedure.
    - ``steps``: the number of the run's actions by then.
    - ``result``: what it returned or raised, or "" for None.
    - ``error``: the error that it reported, or "".
    - ``injected``: what the search injected before, during and after it.
    - ``arguments``: the objects, numbers and names that ``name`` lacks, such as ``endpoint=3``.
    - ``values``: all its strings and numbers. They may be credentials, so no report shows them.
    - ``stack``: its site, with the lines of all helpers in between.
    - ``client``, ``function``: the number of the client that made it or 0, and its function.
    - ``routine``: distinguishes that function's tasks of asyncio.
    - ``is_background``: the caller is a background function.
    - ``is_of_fixture``: a fixture made it, or a fixture's thread.
    - ``contents``: a client's transaction or patch, which replaces the arguments.
    - ``endpoint``: the member of etcd that the caller has chosen, or None.
    - ``answered``: if others ran before it had its result, the number of records and the second.
    - ``is_killed``: its client was killed there, and the procedure went on.
    - ``home``: the file of the procedure or the test. A report names each other file.
    - ``interrupted``: if it only marks an interruption, the call before or after which that fell.
    - ``blocked_seconds``: how long it has held up an event loop, if it is a blocking sleep in one.
    - ``missed``: the events that a watch was about to deliver when it broke or fell silent.
    """

    name: str
    site: CallSite
    second: float
    steps: int
    result: str = NOT_RETURNED
    error: str = ""
    injected: list[Injection] = field(factory=list)
    arguments: tuple[str, ...] = ()
    values: tuple[str | int, ...] = field(default=(), repr=False)
    stack: tuple[SourceLine, ...] = ()
    client: int = 0
    function: str = ""
    routine: str = ""
    is_background: bool = False
    is_of_fixture: bool = False
    contents: str = ""
    endpoint: int | None = None
    answered: tuple[int, float] | None = None
    is_killed: bool = False
    home: str = ""
    interrupted: CallRecord | None = None
    blocked_seconds: float = 0
    missed: str = ""

    def __str__(self) -> str:
        if self.contents:
            is_read = self.name == STATE_READ
            method = method_of(self.title)
            return f"{method}.{self.contents}" if is_read else f"{method}({self.contents})"
        if not self.arguments:
            return self.title
        separator = "" if self.name.endswith("()") else ", "
        return f"{self.name.removesuffix(')')}{separator}{', '.join(self.arguments)})"

    @property
    def title(self) -> str:
        """The call's name in reports. An injection point has the ``name`` instead."""
        return "state" if self.name == STATE_READ else self.name

    @property
    def client_name(self) -> str:
        """A text such as ``client 1``."""
        return f"client {self.client}" if self.client else TEST_NAME

    @property
    def caller(self) -> str:
        """A text such as ``client 1 (deposit)``."""
        return f"{self.client_name} ({self.function})" if self.function else self.client_name

    @property
    def target(self) -> str:
        """The call's first argument, such as the object of a request, or "" if that is hidden."""
        call = self.interrupted or self
        first = next(iter(call.values), None)
        return first if isinstance(first, str) and first in call.name else ""

    @property
    def request(self) -> str:
        """The call's name, such as ``api.get(pods/web)``."""
        return (self.interrupted or self).name

    @property
    def line(self) -> str:
        """The user's line that makes the call, such as ``line 12`` or ``lock.py:3``."""
        return self.site[-1].seen_from(self.home)

    @property
    def programs_line(self) -> str:
        """The call's ``line`` if that is in another file of the user's, else the outermost one."""
        files = [each.file for each in self.site]
        if len(set(files)) > 1 and is_users_file(files[-1]):
            return self.line
        return self.site[0].seen_from(self.home) if self.site else ""

    def by_caller_of(self, other: CallRecord) -> Self:
        """Return a copy with the client and the lines of another call."""
        return evolve(
            self,
            site=other.site,
            client=other.client,
            function=other.function,
            is_background=other.is_background,
        )

    @property
    def victim(self) -> str:
        """What a kill at this call has ended."""
        return self.client_name if self.is_killed else TEST_NAME

    @property
    def is_interruption(self) -> bool:
        """Whether this record only marks an interruption, and is no call."""
        return self.interrupted is not None

    def describe_interruption(self) -> str:
        """Return a sentence such as ``client 1 is overtaken before etcd.put on line 12``."""
        injection = self.injected[0]
        event = injection.describe_event(self.client_name)
        if injection.event is Interruption.TURN:
            return event
        moment = f"{injection.describe_moment()} {self.method_and_line()}"
        return f"{event} {moment}{injection.describe_length()}"

    def describe_injection(self, injection: Injection, *, is_second_run: bool) -> str:
        """Return a sentence about an injection at this call. A task's call has the task's line."""
        is_of_task = self.client or self.is_background
        call = self.title
        if is_of_task and not (self.is_killed and injection.event is Interruption.KILL):
            call += f" in {self.caller}"
        line = self.line if is_of_task else self.programs_line
        victim = self.caller if self.is_killed else self.victim
        return describe_injection(injection, call, line, is_second_run=is_second_run, victim=victim)

    def method_and_line(self) -> str:
        """Return a text such as ``etcd.put on line 12``."""
        return f"{method_of(str(self.interrupted or self))} on {self.line}"

    def note_arguments(self, values: Sequence[Any], keywords: Mapping[str, object]) -> None:
        """Record the arguments, and which of them a report may show."""
        self.values = tuple(e for e in (*values, *keywords.values()) if isinstance(e, str | int))
        objects = tuple(
            f"<{e.kind} {e.metadata.name}>"
            for e in values
            if hasattr(e, "metadata") and hasattr(e, "kind")
        )
        self.arguments = objects + tuple(
            f"{name}={value!r}"
            for name, value in keywords.items()
            if isinstance(value, int | float)
            or (isinstance(value, str) and name in _NAMING_KEYWORDS)
        )

    def note_start(self, second: float, steps: int) -> None:
        """Record that the call begins only now, after a delay or an interruption."""
        self.second = second
        self.steps = steps

    def note_contents(self, contents: str) -> None:
        """Record what a client has sent."""
        self.contents = contents or self.contents

    def note_blocked_loop(self, seconds: float) -> None:
        """Record that no task of the caller's event loop runs for that long."""
        self.blocked_seconds = seconds

    def note_missed(self, events: str) -> None:
        """Record what a watch has not delivered."""
        self.missed = events

    def note_endpoint(self, member: int | None) -> None:
        """Record the member to which the call goes."""
        self.endpoint = member

    @property
    def shows_arguments(self) -> bool:
        """Whether the call has strings or numbers as arguments, and its text shows them all."""
        return bool(self.values) and all(repr(each) in str(self) for each in self.values)

    def note_answer(self, records: int, second: float) -> None:
        """Record when a call that has waited gets its result."""
        self.answered = records, second

    def note_query(self, query: str, result: str) -> None:
        """Record what a client has asked of the state that it has read."""
        self.result = f"{self.result}; {query} -> {result}" if self.contents else result
        self.contents = self.contents or query

    def note_result(
        self, result: object, kubectl_error: Response | None, *, is_short: bool = False
    ) -> None:
        """Record what the call returns. A result of ``kubectl`` does not hold its own error.

        A race has many calls, so the text of a response of etcd then ``is_short``.
        """
        error = getattr(result, "error", "")
        is_response = getattr(result, "code", None) is not None
        if (is_response or hasattr(result, "reason")) and not result:
            error = error or repr(result)
        is_bare_refusal = self.name.startswith("kubectl.") and result in (False, "")
        if is_bare_refusal and kubectl_error is not None:
            status = f"{kubectl_error.code or ''} {kubectl_error.reason}".strip()
            error = ": ".join(filter(None, (status, kubectl_error.message)))
        self.error = error
        if error:
            self.result = f"failed: {error}"
        elif is_bare_refusal:
            self.result = NOTHING_TO_CHANGE
        else:
            self.result = describe_response(result) if is_short else ""
            self.result = self.result or _describe(result)


class Topic(Enum):
    """What a remark is about."""

    LOGGED = auto()
    LOGGED_WARNING = auto()
    """A log record of that level, or of a higher one."""
    TIMEOUT = auto()
    """A client gives up a request or a watch."""
    WATCH_TIMEOUT = auto()
    """The ``timeoutSeconds`` that a client has asked for end its watch. A call shows that too."""
    CRASH = auto()
    """An exception ends a library's thread or task. The subject lacks the exception's message."""
    LEASE = auto()
    LEASE_WITH_KEYS = auto()
    LEASE_OBJECT = auto()
    FINISHED_POD = auto()
    FAILED_POD = auto()
    """A pod has failed, or something other than the program has deleted it."""


@define(kw_only=True)
class Remark(CallRecord):
    """A row among the calls that is no call. ``contents`` is its text.

    - ``subject``: distinguishes it from other remarks on its ``topic``, as a pod's name does.
    - ``position``: the number of records before it.
    """

    topic: Topic
    subject: str
    position: int

    @classmethod
    def at(cls, origin: CallRecord, topic: Topic, text: str, subject: str, position: int) -> Self:
        """Return a remark with the time, the client and the lines of a record."""
        remark = cls(
            f"{topic.name} {subject}",
            origin.site,
            origin.second,
            origin.steps,
            result="",
            contents=text,
            home=origin.home,
            topic=topic,
            subject=subject,
            position=position,
        )
        return remark.by_caller_of(origin)

    def __str__(self) -> str:
        return self.contents

    @property
    def is_logged(self) -> bool:
        """Whether the remark is a record of the program's log."""
        return self.topic in (Topic.LOGGED, Topic.LOGGED_WARNING)


def _describe(result: object) -> str:
    if isinstance(result, str) and "\n" in result:
        return "a table"
    cls = type(result)
    if has(cls) and hasattr(result, "error"):
        given = (each.name for each in fields(cls) if getattr(result, each.name) != each.default)
        return ", ".join(("ok", *(f"{name}={getattr(result, name)!r}" for name in given)))
    return "" if result is None else repr(result)
