"""The guard of the code around wavetank's tests, which lasts until the process exits.

A test's own guard ends with its function-scoped fixtures. But a wider fixture, a thread or an exit
handler may go on to delete what the test has created in the simulation. This guard lies below that
of each test. It refuses the user's clusters, and leaves the default cluster of the process alone,
since an ordinary test may share a fixture that creates a client.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from types import FrameType
from typing import Any, NoReturn, override

lazy import pytest

from wavetank.core.interception.patches import Patches
from wavetank.core.interception.thread_state import real_thread_id
from wavetank.core.output.safe_text import escape_output
from wavetank.core.processes.exiting import after_exit_handlers, exit_with_failure
from wavetank.stateful.guard.guard import ON_PURPOSE, Guard
from wavetank.stateful.guard.loaded_configurations import loaded_servers, note_configured_clients
from wavetank.stateful.guard.origins import Origin, adopt_threads, present_origin, switch_origin
from wavetank.stateful.guard.refusal_text import at_present_line
from wavetank.stateful.guard.scope import install_checks
from wavetank.stateful.runtime.callers import NotSimulated

_OUTSIDE_TESTS = "code outside the tests"

_MAX_REPORTED = 5

_HEADING = "ERROR: this run fails, because wavetank has refused requests outside its tests:"

_REMEDIES = (
    "a simulated cluster needs no clean-up; prepare it in the test or in a function-scoped "
    f"fixture, and stop threads before the test ends\n  {ON_PURPOSE}"
)


class ProcessGuard(Guard):
    """A guard that checks every thread, except while an ordinary test or its fixture runs.

    Then it checks only the threads, jobs and tasks that code of a wavetank test has started.
    """

    CHILD_REQUEST = (
        "a child process has sent a request outside a test, where no cluster answers; "
        f"your real cluster has not got it\n  {_REMEDIES}"
    )

    HARMLESS_REQUESTS = (b"GET /version",)
    """Google Cloud's wrapper of kubectl asks for that even before ``kubectl kustomize``."""

    def __init__(self, report: Callable[[str], object]) -> None:
        super().__init__((), loaded_servers())
        self.has_refused = False
        self._refusals: dict[str, None] = {}
        self._is_ordinary = False
        self._report = report
        self._patches = Patches()
        self._child_requests = install_checks(self._patches, self)
        after_exit_handlers(self._report_at_exit)

    def add_session(self, environment: Mapping[str, str], report: Callable[[str], object]) -> None:
        """Refuse the clusters of this environment too, and those of the clients that exist now."""
        self.environments = (*self.environments, environment)
        self._report = report
        self._clusters = {}
        note_configured_clients()

    # Whose code runs.

    @property
    def owner(self) -> str:
        """The wavetank test or fixture whose code the caller runs, or "" for any other code."""
        return present_origin().owner

    def switch_to(self, owner: str) -> None:
        """Say whose code the caller runs from now on. An ordinary test or fixture has no owner."""
        self._switch(Origin(owner), is_ordinary=not owner)

    def leave_tests(self) -> None:
        """Say that no test runs from now on."""
        self.switch_to(_OUTSIDE_TESTS)

    @contextmanager
    def running(self, owner: str) -> Iterator[None]:
        """Switch to an owner during the block."""
        outer = present_origin()
        was_ordinary = self._is_ordinary
        self.switch_to(owner)
        try:
            yield
        finally:
            self._switch(outer, is_ordinary=was_ordinary)

    def _switch(self, origin: Origin, *, is_ordinary: bool) -> None:
        self._child_requests.close()
        adopt_threads()
        self._clusters = {}  # a fixture may have created a cluster
        self._refusal = None
        self._is_ordinary = is_ordinary
        switch_origin(origin)

    @property
    @override
    def is_paused(self) -> bool:
        return super().is_paused or (self._is_ordinary and not self.owner)

    # Checks.

    @override
    def is_inherited(self, name: str, value: str) -> bool:
        return os.environ.get(name) == value or super().is_inherited(name, value)

    @override
    def check_connection(self, address: Any, caller: FrameType) -> None:
        __tracebackhide__ = True
        self.check_cluster(address)

    @override
    def rule_of(self, caller: FrameType) -> None:
        return None

    # Refusals.

    @override
    def error_here(self, problem: str) -> NotSimulated:
        return NotSimulated(at_present_line(problem, real_thread_id()))

    @override
    def refuse_cluster(self, action: str, possible_mock: str = "") -> NoReturn:
        __tracebackhide__ = True
        subject = self.owner or _OUTSIDE_TESTS
        if real_thread_id() != self._thread:
            subject = f"a thread of {subject}"
        self.refuse(f"{subject} {action}; the request was not sent\n  {_REMEDIES}")

    @override
    def end_retries(self, error: NotSimulated) -> NoReturn:
        # pytest skips the remaining finalizers after any other `BaseException`.
        __tracebackhide__ = True
        if self._is_ordinary:  # the exception would leave a task, and end the ordinary test
            raise error
        pytest.fail(str(error), pytrace=False)

    @override
    def note_refusal(self, error: NotSimulated) -> None:
        super().note_refusal(error)
        self.has_refused = True
        if len(self._refusals) < _MAX_REPORTED:
            self._refusals[str(error).replace(f"\n  {_REMEDIES}", "")] = None

    def report_refusals(self) -> bool:
        """Report the refusals since the last report, and return whether there were any."""
        refusals = self._refusals
        self._refusals = {}
        if refusals:
            self._report(escape_output("\n".join((_HEADING, *refusals, f"  {_REMEDIES}"))))
        return bool(refusals)

    def _report_at_exit(self) -> None:
        self._child_requests.close()
        if self.report_refusals():
            exit_with_failure()


_installed: list[ProcessGuard] = []


def guard_process(environment: Mapping[str, str], report: Callable[[str], object]) -> ProcessGuard:
    """Install the guard, unless that has been done.

    ``environment`` is the user's. ``report`` shows the text of the refusals, at exit at the latest.
    """
    if not _installed:
        _installed.append(ProcessGuard(report))
        _installed[0].leave_tests()
    _installed[0].add_session(environment, report)
    return _installed[0]


def installed_process_guard() -> ProcessGuard | None:
    """Return the guard, which an earlier or an outer session of pytest may have installed."""
    return _installed[0] if _installed else None
