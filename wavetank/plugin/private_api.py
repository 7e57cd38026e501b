"""Every use of pytest's private names by the plugin.

``make test-lowest`` and ``make test-newest`` test them on the oldest and the newest pytest.
"""

from __future__ import annotations

import logging
import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from copy import copy
from functools import partial
from typing import Any

import pytest

CALLS_USERS_FUNCTIONS = True
"""A finalizer may be a library's function, such as ``subprocess.run``."""


def skip_assertion_rewriting(config: pytest.Config, package: str) -> None:
    """Keep pytest from rewriting the assertions of a plugin's whole package."""
    hook = getattr(config.pluginmanager, "rewrite_hook", None)
    getattr(hook, "_must_rewrite", set()).discard(package)


def unknown_settings(config: pytest.Config) -> list[str]:
    """Return the settings in the configuration file that no plugin has declared."""
    return sorted(config._get_unknown_ini_keys())


def has_applicable_xfail_mark(item: pytest.Item) -> bool:
    """Return whether a test has an ``xfail`` mark that applies. pytest reports an invalid one."""
    with suppress(ImportError, pytest.fail.Exception):
        from _pytest.skipping import evaluate_xfail_marks  # noqa: PLC0415

        return evaluate_xfail_marks(item) is not None
    return False


# Reports.


def take_captured(config: pytest.Config) -> dict[str, str]:
    """Remove and return what pytest has captured for a report so far, by its section's name.

    The fixtures ``capsys`` and ``caplog`` have buffers of their own.
    """
    captured = {}
    capture: Any = config.pluginmanager.getplugin("capturemanager")
    if capture is not None and capture._global_capturing is not None:
        captured["stdout"], captured["stderr"] = capture.read_global_capture()
    logs: Any = config.pluginmanager.getplugin("logging-plugin")
    if logs is not None:
        captured["log"] = logs.report_handler.stream.getvalue()
        logs.report_handler.reset()
    return captured


def uncaptured_log_handlers(config: pytest.Config) -> Iterator[logging.Handler]:
    """Yield the handlers of the live log and of ``--log-file``, if they write anything."""
    logs: Any = config.pluginmanager.getplugin("logging-plugin")
    if logs is not None:
        if not isinstance(logs.log_cli_handler, logging.NullHandler):
            yield logs.log_cli_handler
        if getattr(logs.log_file_handler.stream, "name", None) != os.devnull:
            yield logs.log_file_handler


def error_of_test_case(item: pytest.Item) -> BaseException | None:
    """Return the error of a test of unittest. Its call does not raise that."""
    recorded = vars(item).get("_excinfo")
    return recorded[0].value if recorded else None


# Fixtures.


def fixture_definitions(item: pytest.Item) -> dict[str, Sequence[pytest.FixtureDef[Any]]]:
    """Return the definitions of each fixture that a test needs. The last overrides the others."""
    info = getattr(item, "_fixtureinfo", None)
    return {} if info is None else dict(info.name2fixturedefs)


def used_fixtures(item: pytest.Item) -> set[object]:
    """Return the fixtures that a test needs, and those that it has requested by name so far."""
    used: set[object] = {*getattr(getattr(item, "_request", None), "_fixture_defs", {}).values()}
    for name, overrides in fixture_definitions(item).items():
        for each in reversed(overrides):
            used.add(each)
            if name not in each.argnames:
                break
    return used


def fixture_arguments(item: pytest.Function) -> dict[str, object]:
    """Return the values of the fixtures and parameters that a test's function takes."""
    return {name: item.funcargs[name] for name in item._fixtureinfo.argnames}


def set_up_fixture(item: pytest.Function, name: str) -> object:
    """Return the value of one of a test's fixtures."""
    return item._request.getfixturevalue(name)


def set_up_definition(item: pytest.Function, fixture: pytest.FixtureDef[Any]) -> object:
    """Return the value of one of a test's fixtures, and set up none that overrides it."""
    name = fixture.argname
    definitions = fixture_definitions(item)  # a copy: parametrized tests share the original
    known = list(definitions.get(name, ()))
    if fixture in known:
        definitions[name] = known[: known.index(fixture) + 1]
        vars(item._request)["_arg2fixturedefs"] = definitions
    return set_up_fixture(item, name)


def forget_fixtures(item: pytest.Function) -> None:
    """Let a test ask for its fixtures again. A method also gets a new ``self``."""
    vars(item).pop("_instance", None)
    item._obj = None
    item._initrequest()


def set_up_again(item: pytest.Function) -> None:
    """Tear a test's function-scoped fixtures down, and set them up again."""
    fixtures = item.session._setupstate
    with suppress(Exception):  # they may clean up what the test has not created yet
        fixtures.teardown_exact(item.parent)  # type: ignore[arg-type]
    vars(item).pop("_excinfo", None)  # a test of unittest records its errors there
    item._initrequest()
    fixtures.setup(item)


def note_aborted_set_up(
    fixture: pytest.FixtureDef[Any], request: Any, error: BaseException
) -> None:
    """Let pytest finish a fixture whose set-up has raised what it does not expect from one."""
    if fixture.cached_result is None:
        fixture.cached_result = None, fixture.cache_key(request), (error, None)


def finish_fixture(fixture: pytest.FixtureDef[Any], request: Any) -> None:
    """Make pytest forget the result of a fixture."""
    fixture.finish(request)


def wrap_finalizers(
    fixture: pytest.FixtureDef[Any], around: Callable[[], AbstractContextManager[None]]
) -> None:
    """Run each finalizer that a fixture gets before its teardown in a block of ``around``."""
    add = fixture.addfinalizer
    add(partial(vars(fixture).pop, "addfinalizer", None))
    vars(fixture)["addfinalizer"] = lambda finalizer: add(partial(call_inside, around, finalizer))


def call_inside(
    around: Callable[[], AbstractContextManager[None]], function: Callable[[], object]
) -> None:
    """Call a finalizer, or the set-up of a node, in a block of ``around``."""
    __tracebackhide__ = True
    with around():
        function()


def finalizers_by_node(session: pytest.Session) -> dict[object, list[Callable[[], object]]]:
    """Return pytest's own lists, for the open test, class, module, packages and session."""
    return {node: finalizers for node, (finalizers, _) in session._setupstate.stack.items()}


@contextmanager
def own_finalizers(
    item: pytest.Item, add: Callable[[Callable[[], object]], object]
) -> Iterator[None]:
    """Pass the finalizers of a test's fixtures to ``add``, and not to pytest's teardown.

    ``tmp_path`` deletes an entry of the stash that only the test's report creates, so that is kept.
    """
    stash = item.stash._storage
    before = dict(stash)
    vars(item)["addfinalizer"] = add
    try:
        yield
    finally:
        del vars(item)["addfinalizer"]
        stash.update(before | stash)


# Replays.


def collect_unfiltered(collector: pytest.Collector) -> pytest.CollectReport:
    """Collect a node as pytest does, but without the filters of ``--last-failed``."""
    plugins = collector.config.pluginmanager
    filters = filter(None, map(plugins.get_plugin, ("lfplugin-collwrapper", "lfplugin-collskip")))
    collect = plugins.subset_hook_caller("pytest_make_collect_report", list(filters))
    collector.ihook.pytest_collectstart(collector=collector)
    report: pytest.CollectReport = collect(collector=collector)
    return report


def copy_test(test: pytest.Function) -> pytest.Function:
    """Return another item for a test that has not run. It has its own fixtures and reports."""
    item = copy(test)
    item.stash = item._store = pytest.Stash()
    item.stash._storage.update(test.stash._storage)
    item.keywords = type(test.keywords)(item)  # type: ignore[call-arg]
    item.keywords.update(test.keywords)
    item.own_markers = list(test.own_markers)
    item.extra_keyword_matches = set(test.extra_keyword_matches)
    item.user_properties = list(test.user_properties)
    item._report_sections = []
    vars(item).pop("location", None)
    if test.cls is not None:
        forget_fixtures(item)
    item._initrequest()
    return item


def take_id(item: pytest.Item, other: pytest.Item) -> None:
    """Give a test the ID of another."""
    item._id = other._id
