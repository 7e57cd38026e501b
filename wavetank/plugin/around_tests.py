"""Keeps the user's clusters refused around wavetank's tests, until the process exits.

The plugin tells the process guard whose code is running. Only ordinary tests are exempt, with the
fixtures that no wavetank test uses. A session without a wavetank test installs no guard.
"""

from __future__ import annotations

import os
import sys
from collections import defaultdict
from collections.abc import Collection, Generator, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import partial
from pathlib import Path
from tempfile import gettempdir
from typing import TYPE_CHECKING, Any

import pytest

from wavetank.plugin import private_api
from wavetank.plugin.item_kinds import CLUSTER_FIXTURES, uses_wavetank
from wavetank.plugin.older_heap import HeapCollector
from wavetank.plugin.tank_fixture import is_searched
lazy from wavetank.stateful.calls.concurrency.finalizers import finalize_skipped_objects
lazy from wavetank.stateful.guard.permission import resuming
lazy from wavetank.stateful.guard.process_guard import guard_process

if TYPE_CHECKING:
    from wavetank.stateful.guard.permission import Permission
    from wavetank.stateful.guard.process_guard import ProcessGuard

_REFUSALS_FILE = "wavetank_refusals"
"""The key for a file that each worker of pytest-xdist creates with its guard, and reports to."""

_running_sessions: list[object] = []
"""With ``pytester`` or ``pytest.main``, one session runs inside a test of another."""

_known_guards: list[ProcessGuard] = []
"""``pytester`` removes the modules of its session from ``sys.modules``, but the guard stays."""


def _installed_guard() -> ProcessGuard | None:
    """Return the guard of this session, or of an earlier or outer one in the same process."""
    module: Any = sys.modules.get("wavetank.stateful.guard.process_guard")
    if module and (guard := module.installed_process_guard()):
        _known_guards[:] = [guard]
    return next(iter(_known_guards), None)


class GuardAroundTests:
    """The plugin of the guard. ``environment`` is the user's, from before any ``conftest.py``."""

    def __init__(self, config: pytest.Config, environment: Mapping[str, str]) -> None:
        self._config = config
        self._environment = environment
        self._session: pytest.Session | None = None
        self._present: pytest.Item | None = None
        self._has_guard = False
        self._heap = HeapCollector()
        self._fixtures: dict[pytest.Item, set[object]] = {}
        """The fixtures that each wavetank test uses."""
        self._tests_in: defaultdict[object, list[pytest.Item]] = defaultdict(list)
        """The wavetank tests of each class, module, package and session."""
        self._file_of_workers: Path | None = None
        self._outer_owner = ""
        if guard := _installed_guard():
            self._outer_owner = guard.owner
            guard.switch_to("")
        _running_sessions.append(self)
        config.add_cleanup(self._finish)

    # The session.

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionstart(self, session: pytest.Session) -> None:
        """Keep the session, whose exit code a refusal changes."""
        self._session = session

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        """Give a worker a way to report what it refuses after its last message."""
        if self._file_of_workers is None:
            self._file_of_workers = Path(gettempdir(), f"wavetank-{os.urandom(16).hex()}")
        node.workerinput[_REFUSALS_FILE] = str(self._file_of_workers)

    @pytest.hookimpl(trylast=True)
    def pytest_collection_finish(self, session: pytest.Session) -> None:
        """Note all wavetank tests, since an ordinary one may be the first to use their fixtures."""
        for item in filter(uses_wavetank, session.items):
            self._note_test(item)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtestloop(self, session: pytest.Session) -> Generator[None, object, object]:
        """Guard all that follows the last test, also in the controller of pytest-xdist."""
        try:
            return (yield)
        finally:
            if self._has_guard or (self._file_of_workers and self._file_of_workers.exists()):
                self._guard().leave_tests()
                finalize_skipped_objects()
                self._wrap_finalizers(session, kept=())  # an interrupt leaves some

    def _guard(self) -> ProcessGuard:
        if self._has_guard and (guard := _installed_guard()):
            return guard
        self._has_guard = True
        if file := getattr(self._config, "workerinput", {}).get(_REFUSALS_FILE):
            Path(file).touch()
            return guard_process(self._environment, partial(_append, Path(file)))
        return guard_process(self._environment, _show)

    def _finish(self) -> None:
        """Fail the session if anything was refused, even if the code has caught the error."""
        _running_sessions.remove(self)
        if (guard := _installed_guard()) is None:
            return
        if _running_sessions:
            guard.switch_to(self._outer_owner)
        else:
            guard.leave_tests()
        has_refused = self._has_guard and guard.report_refusals()
        if self._file_of_workers and self._file_of_workers.exists():
            if text := self._file_of_workers.read_text(encoding="utf-8").rstrip():
                _show(text)
                has_refused = True
            self._file_of_workers.unlink()
        if has_refused and self._session is not None:
            self._session.exitstatus = self._session.exitstatus or pytest.ExitCode.TESTS_FAILED

    # Tests.

    def _note_test(self, item: pytest.Item) -> None:
        self._guard()
        if item not in self._fixtures:
            self._fixtures[item] = private_api.used_fixtures(item)
            for node in item.listchain():
                if isinstance(node, pytest.Package) and node not in self._tests_in:
                    running = partial(self._running_node, node)  # its ``setup_module``
                    vars(node)["setup"] = partial(private_api.call_inside, running, node.setup)
                self._tests_in[node].append(item)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(
        self, item: pytest.Item, nextitem: pytest.Item | None
    ) -> Generator[None, object, object]:
        """Switch the guard to a test, which stays the owner until the next test begins."""
        self._present = item
        with ExitStack() as stack:
            if item in self._fixtures or uses_wavetank(item):
                self._begin(item)
                stack.enter_context(self._heap.frozen())
            elif guard := _installed_guard():
                finalize_skipped_objects()
                guard.switch_to("")
            result = yield
        is_next_ordinary = nextitem is not None and nextitem not in self._fixtures
        self._heap.end_test(item, is_next_ordinary=is_next_ordinary)
        return result

    def _begin(self, item: pytest.Item) -> None:
        self._note_test(item)
        self._guard().switch_to(item.nodeid)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_teardown(
        self, item: pytest.Item, nextitem: pytest.Item | None
    ) -> Generator[None]:
        """Note the fixtures that a test has requested by name. Guard the ends of wider scopes."""
        if item in self._fixtures:
            self._fixtures[item] |= private_api.used_fixtures(item)
        elif self._has_guard:
            kept = (item, *(nextitem.listchain() if nextitem else ()))
            self._wrap_finalizers(item.session, kept)
        return (yield)

    def _wrap_finalizers(self, session: pytest.Session, kept: Collection[object]) -> None:
        """Give an owner to the finalizers that belong to no fixture, as a package's teardown."""
        for node, finalizers in private_api.finalizers_by_node(session).items():
            if node not in kept:
                running = partial(self._running_node, node)
                finalizers[:] = [partial(private_api.call_inside, running, e) for e in finalizers]

    def _running_node(self, node: object) -> AbstractContextManager[None]:
        tests = self._tests_in.get(node)
        return self._running(f"code around {tests[0].nodeid}" if tests else "")

    def _running(self, owner: str) -> AbstractContextManager[None]:
        if not owner:
            finalize_skipped_objects()
        return self._guard().running(owner)

    # Fixtures.

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_fixture_setup(
        self, fixturedef: pytest.FixtureDef[Any], request: pytest.FixtureRequest
    ) -> Generator[None, object, object]:
        """Run the set-up and each finalizer for the fixture's owner, in whichever test they come.

        A fixture of an ordinary test's own needs no switch, nor does one inside a search.
        """
        __tracebackhide__ = True
        test = self._present
        if test is None:
            return (yield)
        if fixturedef.argname in CLUSTER_FIXTURES and test not in self._fixtures:
            self._begin(test)  # it has requested the fixture by name
        if test in self._fixtures:
            self._fixtures[test].add(fixturedef)
        is_ordinary_or_searched = test not in self._fixtures or is_searched(test)
        if not self._has_guard or (request.scope == "function" and is_ordinary_or_searched):
            return (yield)
        running = partial(self._running_fixture, fixturedef, request.node, [])
        private_api.wrap_finalizers(fixturedef, running)
        with running():
            return (yield)

    @contextmanager
    def _running_fixture(
        self, fixture: pytest.FixtureDef[Any], node: object, permissions: list[Permission]
    ) -> Iterator[None]:
        __tracebackhide__ = True
        users = (each for each in self._tests_in.get(node, ()) if fixture in self._fixtures[each])
        owner = next((f"a fixture of {each.nodeid}" for each in users), "")
        with self._running(owner), resuming(permissions):
            yield


def _show(text: str) -> None:
    """Write after pytest's last line, when its terminal reporter has ended."""
    sys.stdout.flush()
    sys.stderr.write(f"{text}\n")


def _append(file: Path, text: str) -> None:
    with file.open("a", encoding="utf-8") as stream:
        stream.write(f"{text}\n")
