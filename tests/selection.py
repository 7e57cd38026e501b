"""Runs the quick tests unless tests are chosen, and keeps the end of such a run short.

``pytest`` and ``pytest tests`` leave out the tests marked ``slow``. A path, ``-k``, ``-m`` or
``--last-failed`` chooses tests, and every chosen test runs.
"""

import re
from pathlib import Path

import pytest

from tests.shipped_traces import TRACES, shipped_traces

SLOW_MODULE = re.compile(r"^pytestmark = \[?pytest\.mark\.slow\b", re.MULTILINE)


def names_paths(config):
    """Return whether the command line names paths other than those of the whole suite."""
    if config.args_source is not pytest.Config.ArgsSource.ARGS:
        return False
    named = {Path(config.invocation_params.dir, each).resolve() for each in config.args}
    root = config.rootpath
    return named not in ({root}, {root / "tests"}, {root / "tests", root / "traces"})


def is_quick_run(config):
    """Return whether no tests are chosen. Without failures, ``--last-failed`` chooses none."""
    repeats_failures = config.getoption("lf", False) and config.cache.get("cache/lastfailed", {})
    is_chosen = config.getoption("keyword") or config.getoption("markexpr") or repeats_failures
    return not is_chosen and not names_paths(config)


def pytest_ignore_collect(collection_path, config):
    """Save the import of a module that has only slow tests."""
    is_test_module = collection_path.match("test_*.py")
    if is_test_module and is_quick_run(config):
        return True if SLOW_MODULE.search(collection_path.read_text("utf-8")) else None
    return None


def is_private_trace(path):
    """A trace that an example has saved in the clone needs that example, and may fail."""
    return path.parent == TRACES and path not in shipped_traces()


def pytest_collection_modifyitems(config, items):
    if not names_paths(config):
        items[:] = [item for item in items if not is_private_trace(item.path)]
    if is_quick_run(config):
        items[:] = [item for item in items if not item.get_closest_marker("slow")]


def is_expected(warning):
    """Tests of weak tests cause WeakPassWarnings, and tests of former names use deprecated ones."""
    is_compat = (warning.nodeid or "").startswith("tests/compat/")
    is_deprecation = "DeprecationWarning: wavetank." in warning.message
    return "WeakPassWarning: " in warning.message or (is_compat and is_deprecation)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter, config):
    """Print expected warnings and the summaries of passed machines only for paths, or with -v."""
    stats = terminalreporter.stats
    if not names_paths(config) and config.get_verbosity() <= 0:
        for report in (*stats.get("passed", ()), *stats.get("xfailed", ())):
            report.user_properties = []
        warnings = [each for each in stats.pop("warnings", ()) if not is_expected(each)]
        if warnings:
            stats["warnings"] = warnings
    result = yield
    if is_quick_run(config):
        terminalreporter.write_line(
            "Slow tests were left out: run `make test-slow`, or name a path."
        )
    return result
