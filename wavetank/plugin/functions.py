"""Takes over a test function that has the fixture ``tank``, and performs each of its runs.

The item keeps its class, so that pytest-asyncio, anyio and the hooks of other plugins still apply.
Its set-up has only the fixtures with a wider scope, and its call is the whole search.
"""

from __future__ import annotations

import asyncio
import os
import shutil
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from functools import partial, wraps
from inspect import isasyncgenfunction, iscoroutinefunction, isgeneratorfunction
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast
from unittest import TestCase

import pytest

from wavetank.core.errors import BadInput
from wavetank.plugin import private_api
from wavetank.plugin.tank_fixture import (
    LATE_FIXTURE_KEY,
    MACHINE_KEY,
    SET_UP_ERROR_KEY,
    TANK,
    LateFixture,
)
from wavetank.stateful.base import ModelMachine
from wavetank.stateful.functions.function import SearchedFunction
from wavetank.stateful.functions.machine import MARK
from wavetank.stateful.functions.search import check_options, search
from wavetank.stateful.hypothesis_api.given_tests import inner_test
from wavetank.stateful.passes.statistics import pop_totals
from wavetank.stateful.user_code.call_sites import is_users_file

CALLS_USERS_FUNCTIONS = True
"""Simulates the event loop that this module or another plugin creates for a run."""


def take_over(item: pytest.Function, work: Callable[[SearchedFunction], None] = search) -> None:
    """Replace the set-up and the call of a test, which then does this ``work``."""
    runs = _Runs(item, work)
    vars(item).update(setup=runs.set_up_wider_fixtures, runtest=runs.run_test)


class _Runs:
    """The ``Runs`` of an ``item``."""

    def __init__(self, item: pytest.Function, work: Callable[[SearchedFunction], None]) -> None:
        self._item = item
        self._work = work
        self._function = item.function
        definitions = private_api.fixture_definitions(item)
        self._fixtures = [each for overrides in definitions.values() for each in overrides]
        self._wider = [name for name, each in definitions.items() if each[-1].scope != "function"]
        self._late: set[str] = set()
        self._teardown = ExitStack()
        self._folders: dict[int, Path] = {}
        self._test: SearchedFunction

    # The test.

    def set_up_wider_fixtures(self) -> None:
        """Set them up as pytest would, before any clock, thread or socket is simulated."""
        __tracebackhide__ = True
        item = self._item
        private_api.forget_fixtures(item)  # a plugin may run a failed test again
        self._late.clear()
        if SET_UP_ERROR_KEY in item.stash:
            del item.stash[SET_UP_ERROR_KEY]
        values = [private_api.set_up_fixture(item, name) for name in self._wider]
        try:
            self._test = self._describe(values)
            self._require_supported()
            check_options(self._test)
        except BadInput as error:
            pytest.fail(f"{item.path.name}:{(item.location[1] or 0) + 1}: {error}", pytrace=False)
        # Hypothesis's plugin would object to the fixtures of @given, and to @settings without it.
        item.obj = wraps(self._function, updated=())(lambda: None)

    def _describe(self, values_of_wider: list[object]) -> SearchedFunction:
        item = self._item
        definitions = private_api.fixture_definitions(item)
        own = [each for each in self._fixtures if _is_users(each)]
        values = zip(self._wider, values_of_wider, strict=True)
        inputs = [value for name, value in values if definitions[name][-1] in own]
        inputs += (each.func for each in own if each.scope == "function")
        inputs += item.callspec.params.values() if hasattr(item, "callspec") else ()
        names = (each.name for each in item.listchain() if isinstance(each, pytest.Class))
        return SearchedFunction(
            title="::".join((*names, item.name)),
            module=item.module.__name__,
            function=self._function,
            options=self._options(),
            runs=self,
            inputs=tuple(inputs),
            has_teardown="request" in item.fixturenames or any(map(_may_clean_up, self._fixtures)),
        )

    def _options(self) -> dict[str, Any]:
        """Return those of the module, the class and the function. The closest mark wins."""
        options: dict[str, Any] = {}
        for mark in reversed(list(self._item.iter_markers(TANK))):
            if len(mark.args) > 1 or (mark.args and isinstance(mark.args[0], type)):
                raise BadInput(f"{MARK} takes only manifests by position; name the other options")
            options |= dict(zip(["manifests"], mark.args, strict=False)) | dict(mark.kwargs)
        return options

    def _require_supported(self) -> None:
        item = self._item
        if item.cls is not None and issubclass(item.cls, TestCase):
            raise BadInput("tank needs a test function, or a class that is no unittest.TestCase")
        if self._shares_loop and self._test.options.get("restart_after") is not None:
            raise BadInput(
                "restart_after cannot kill a test that shares its event loop with asynchronous "
                "fixtures; create the asynchronous clients in the test, and prepare the cluster "
                "in a plain fixture"
            )

    @property
    def _is_async(self) -> bool:
        return iscoroutinefunction(inner_test(self._function))

    @property
    def _shares_loop(self) -> bool:
        """Whether a plugin has to run the test, on the event loop of its fixtures."""
        functions = (each.func for each in self._fixtures if each.scope == "function")
        is_async = (iscoroutinefunction(each) or isasyncgenfunction(each) for each in functions)
        return self._is_async and any(is_async)

    def run_test(self) -> None:
        """Search it. A fixture's exception is raised as it is."""
        __tracebackhide__ = True
        stash = self._item.stash
        while True:
            try:
                return self._work(self._test)
            except BadInput, LateFixture:
                if LATE_FIXTURE_KEY not in stash and SET_UP_ERROR_KEY not in stash:
                    raise
            if LATE_FIXTURE_KEY not in stash:
                raise stash[SET_UP_ERROR_KEY]
            self._set_up_late_fixture(stash[LATE_FIXTURE_KEY])

    def _set_up_late_fixture(self, name: str) -> None:
        """No argument has shown that the test needs it, as with ``getfixturevalue``."""
        __tracebackhide__ = True
        item = self._item
        del item.stash[LATE_FIXTURE_KEY]
        if name.endswith("_scoped_runner"):  # the event loop of pytest-asyncio
            raise BadInput(
                f"{item.name} uses an event loop that outlasts it, but each run needs its own; "
                'set loop_scope="function" for the test and its asynchronous fixtures'
            )
        if name in self._late:
            raise BadInput(
                f"the fixture {name} overrides one with a wider scope; make that one an argument "
                "of the test under another name, so that it is set up before the search"
            )
        self._late.add(name)
        pop_totals()
        private_api.forget_fixtures(item)
        private_api.set_up_fixture(item, name)

    # One run.

    def set_up(self, machine: ModelMachine[Any]) -> None:
        """Set up the function-scoped fixtures."""
        __tracebackhide__ = True
        item = self._item
        finalizers = ExitStack()
        self._teardown.enter_context(private_api.own_finalizers(item, finalizers.callback))
        item.stash[MACHINE_KEY] = machine
        self._teardown.callback(item.stash.__delitem__, MACHINE_KEY)
        self._teardown.enter_context(finalizers)
        private_api.forget_fixtures(item)
        if "caplog" in item.fixturenames:
            caplog: Any = private_api.set_up_fixture(item, "caplog")
            caplog.clear()
        self._set_up_folder()
        self._item_class.setup(item)

    def _set_up_folder(self) -> None:
        """Give ``tmp_path`` the same name in each run, since calls and objects may contain it."""
        item = self._item
        definitions = private_api.fixture_definitions(item).get("tmp_path", ())
        if not definitions or any(map(_is_users, definitions)):
            return
        with pytest.MonkeyPatch.context() as patches:
            if (folder := self._folders.get(os.getpid())) is not None:  # a worker has its own
                shutil.rmtree(folder, ignore_errors=True)
                folder.mkdir(mode=0o700, exist_ok=True)
                patches.setattr(pytest.TempPathFactory, "mktemp", lambda *_, **__: folder)
            self._folders[os.getpid()] = cast("Path", private_api.set_up_fixture(item, "tmp_path"))

    def note_set_up_error(self, error: BaseException) -> None:
        """Keep it for :meth:`run_test`."""
        self._item.stash[SET_UP_ERROR_KEY] = error

    @property
    def _item_class(self) -> type[pytest.Function]:
        """A plugin's event loop may have a wider scope, so it is used only for its fixtures."""
        return pytest.Function if self._is_async and not self._shares_loop else type(self._item)

    def call(self, arguments: Mapping[str, Any]) -> None:
        """Call the function."""
        __tracebackhide__ = True
        item = self._item
        bound = () if item.instance is None else (item.instance,)
        if hasattr(self._function, "hypothesis"):
            item.obj = _with_arguments(inner_test(self._function), bound, arguments)
        if self._is_async and not self._shares_loop:
            _skip_unless_asyncio(item.funcargs.get("anyio_backend", "asyncio"))
            asyncio.run(item.obj(**private_api.fixture_arguments(item)))
        else:
            type(item).runtest(item)

    def tear_down(self) -> None:
        """Run the fixtures' finalizers."""
        __tracebackhide__ = True
        self._teardown.close()


def _with_arguments(
    test: Callable[..., Any], bound: tuple[object, ...], arguments: Mapping[str, Any]
) -> Callable[..., Any]:
    """Return a function like that of ``@given``, whose inner test a plugin may replace."""
    handle = SimpleNamespace(inner_test=partial(test, *bound))

    def call(**fixtures: object) -> Any:
        __tracebackhide__ = True
        return handle.inner_test(**fixtures, **arguments)

    vars(call)["hypothesis"] = handle
    if bound:
        vars(call)["__self__"] = bound[0]
    return call


def _skip_unless_asyncio(backend: Any) -> None:
    """anyio runs each test on all the libraries that are installed."""
    name = backend if isinstance(backend, str) else backend[0]
    if name != "asyncio":
        pytest.skip(f"wavetank simulates asyncio, and not {name}")


def _is_users(fixture: pytest.FixtureDef[Any]) -> bool:
    code = getattr(fixture.func, "__code__", None)
    return code is not None and is_users_file(code.co_filename)


def _may_clean_up(fixture: pytest.FixtureDef[Any]) -> bool:
    yields = isgeneratorfunction(fixture.func) or isasyncgenfunction(fixture.func)
    return fixture.scope == "function" and _is_users(fixture) and yields
