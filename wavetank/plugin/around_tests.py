"""Keeps the user's clusters refused around wavetank's tests, until the process exits.

The plugin tells the process guard whose code is running. Only ordinary tests are exempt, with the
fixtures that no wavetank test uses. A session without a wavetank test installs no guard.
"""

from __future__ import annotations

import gc
import os
import sys
from collections import defaultdict
from collections.abc import Generator, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from tempfile import gettempdir
from typing import TYPE_CHECKING, Any

import pytest

from wavetank.plugin import private_api
from wavetank.plugin.item_kinds import CLUSTER_FIXTURES, uses_wavetank
from wavetank.plugin.tank_fixture import is_searched

if TYPE_CHECKING:
    from wavetank.stateful.guard.origins import Origin
    from wavetank.stateful.guard.process_guard import ProcessGuard

_REFUSALS_FILE = "wavetank_refusals"
"""The key for a file that each worker of pytest-xdist creates with its guard, and reports to."""


def _installed_guard() -> ProcessGuard | None:
    """Return the guard of this session, or of an earlier or outer one in the same process."""
    module = sys.modules.get("wavetank.stateful.guard.process_guard")
    guard: ProcessGuard | None = module and module.installed_process_guard()
    return guard


class GuardAroundTests:
    """A plugin. ``environment`` is the user's, from before any ``conftest.py``."""

    def __init__(self, config: pytest.Config, environment: Mapping[str, str]) -> None:
        self._config = config
        self._environment = environment
        self._session: pytest.Session | None = None
        self._present: pytest.Item | None = None
        self._has_guard = False
        self._fixtures: dict[pytest.Item, set[object]] = {}
        """Those that each wavetank test uses."""
        self._tests_in: defaultdict[object, list[pytest.Item]] = defaultdict(list)
        """The wavetank tests of each class, module, package and session."""
        self._file_of_workers: Path | None = None
        self._outer_owner: str | None = None
        if guard := _installed_guard():
            self._outer_owner = guard.owner
            guard.switch_to("")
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
    def pytest_runtestloop(self) -> Generator[None, object, object]:
        """Guard all that follows the last test, also in the controller of pytest-xdist."""
        try:
            return (yield)
        finally:
            if self._has_guard or (self._file_of_workers and self._file_of_workers.exists()):
                self._guard().switch_to(None)

    def _guard(self) -> ProcessGuard:
        from wavetank.stateful.guard.process_guard import guard_process

        if self._has_guard and (guard := _installed_guard()):
            return guard
        self._has_guard = True
        guard = guard_process(self._environment)
        if file := getattr(self._config, "workerinput", {}).get(_REFUSALS_FILE):
            _append(Path(file), "")
            guard.report_to(lambda text: _append(Path(file), f"{text}\n"))
        return guard

    def _finish(self) -> None:
        """Fail the session if anything was refused, even if the code has caught the error."""
        if (guard := _installed_guard()) is None:
            return
        guard.switch_to(self._outer_owner)
        if self._file_of_workers and self._file_of_workers.exists():
            if text := self._file_of_workers.read_text(encoding="utf-8").rstrip():
                guard.add_refusal(text)
            self._file_of_workers.unlink()
        if self._has_guard and guard.report_refusals() and self._session is not None:
            self._session.exitstatus = self._session.exitstatus or pytest.ExitCode.TESTS_FAILED

    # Tests.

    def _note_test(self, item: pytest.Item) -> None:
        self._guard()
        if item not in self._fixtures:
            self._fixtures[item] = private_api.used_fixtures(item)
            for node in item.listchain():
                self._tests_in[node].append(item)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(
        self, item: pytest.Item, nextitem: pytest.Item | None
    ) -> Generator[None, object, object]:
        """Switch to a test. It stays the owner until the next one begins."""
        self._present = item
        if item in self._fixtures or uses_wavetank(item):
            self._begin(item)
        elif guard := _installed_guard():
            guard.switch_to("")
        result = yield
        is_served = "tank_cluster" in getattr(item, "fixturenames", ())
        if is_served and nextitem is not None and nextitem not in self._fixtures:
            gc.collect()  # a ``__del__`` of its objects would run in the ordinary test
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
            for node in private_api.ending_nodes(item, nextitem):
                node.addfinalizer(partial(self._begin_end_of, node))
        return (yield)

    def _begin_end_of(self, node: object) -> None:
        """Guard the finalizers that belong to no fixture, such as a package's teardown."""
        from wavetank.stateful.guard.origins import Origin, set_origin

        tests = self._tests_in.get(node)
        set_origin(Origin(f"the clean-up after {tests[0].nodeid}" if tests else ""))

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
        is_own = request.scope == "function"
        if not self._has_guard or (is_own and (test not in self._fixtures or is_searched(test))):
            return (yield)
        running = partial(self._running_fixture, fixturedef, request.node, [])
        private_api.wrap_finalizers(fixturedef, running)
        with running():
            return (yield)

    @contextmanager
    def _running_fixture(
        self, fixture: pytest.FixtureDef[Any], node: object, permissions: list[Origin]
    ) -> Iterator[None]:
        __tracebackhide__ = True
        from wavetank.stateful.guard.origins import resuming

        users = (each for each in self._tests_in.get(node, ()) if fixture in self._fixtures[each])
        owner = next((f"a fixture of {each.nodeid}" for each in users), "")
        with self._guard().running(owner), resuming(permissions):
            yield


def _append(file: Path, text: str) -> None:
    with file.open("a", encoding="utf-8") as stream:
        stream.write(text)
