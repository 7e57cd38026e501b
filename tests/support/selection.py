"""Selects the tests of a run by their marks, limits their time, and keeps the run's end short.

``pytest`` and ``pytest tests`` leave out the tests marked ``slow`` or ``costly``. A path, ``-k``,
``-m`` or ``--last-failed`` chooses tests, and every chosen test runs.
"""

import re
from pathlib import Path

import pytest

from tests.support.results import ResultLog
from tests.support.shipped_traces import TRACES, shipped_traces

SLOW_MODULE = re.compile(r"^pytestmark = \[?pytest\.mark\.(slow|costly)\b", re.MULTILINE)

ALWAYS_IN_THE_GATE = re.compile(
    # stored data
    r"^tests/compat/|/test_action_summaries\.py|/traces/test_corrections\.py|checkpoint"
    r"|format_\d|release_\d|earlier_(format|version|release)"
    # the README
    r"|readme|/test_examples_together\.py|installed_wheel"
    # saved traces
    r"|^traces/|/test_(shipped_traces|galleries|trace_index)\.py|(saved|regression)_trace"
    # Secrets
    r"|secret|password|/test_safe_reports\.py"
    # the guard of real clusters
    r"|/guard/|_is_guarded|/test_(real_clusters|around_tests|older_heap)\.py",
    re.IGNORECASE,
)
"""Matches the ids of the tests that must not be marked ``costly``."""

TIME_LIMIT_SECONDS = 15 * 60
"""Turns a hang into a failure. A test that CI starts in its 60th minute ends by the 75th."""


def pytest_addoption(parser):
    parser.addoption("--reverse", action="store_true", help="run the tests from last to first")
    parser.addoption("--rewrite-drift", action="store_true", help="update how stored traces replay")
    parser.addoption("--results", type=Path, metavar="LOG", help="log each test's outcome to LOG")
    parser.addoption(
        "--deadline",
        type=float,
        default="inf",
        help="with --results, start no test after this time of time.monotonic()",
    )


def pytest_configure(config):
    if log := config.getoption("results"):
        config.pluginmanager.register(ResultLog(log.absolute(), config.getoption("deadline")))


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
    is_chosen = any(map(config.getoption, ("keyword", "markexpr"))) or repeats_failures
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


def mark_costly_tests_as_slow(items):
    costly = [item for item in items if item.get_closest_marker("costly")]
    if kept := [item.nodeid for item in costly if ALWAYS_IN_THE_GATE.search(item.nodeid)]:
        raise pytest.UsageError(*(f"{test} must stay in the gate: mark it slow" for test in kept))
    for item in costly:
        item.add_marker(pytest.mark.slow)


def has_default_time_limits(config):
    """The environments of the dependency samples lack pytest-timeout, and ``--timeout`` wins."""
    return config.pluginmanager.hasplugin("timeout") and config.getoption("timeout") is None


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config, items):
    mark_costly_tests_as_slow(items)
    yield  # applies -m, and -k, which would match the marker of a time limit
    if not names_paths(config):
        items[:] = [item for item in items if not is_private_trace(item.path)]
    if is_quick_run(config):
        items[:] = [item for item in items if not item.get_closest_marker("slow")]
    if config.getoption("reverse"):
        items.reverse()
    if has_default_time_limits(config):
        # wavetank's timers share the alarm. A second thread would disable its workers.
        for item in items:
            item.add_marker(pytest.mark.timeout(TIME_LIMIT_SECONDS, method="signal"))


def is_expected(warning):
    """Tests of weak tests cause WeakPassWarnings."""
    return "WeakPassWarning: " in warning.message


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter, config):
    """Print expected warnings and the summaries of passed machines only for paths, or with -v."""
    stats = terminalreporter.stats
    is_brief = not names_paths(config) or config.getoption("results")
    if is_brief and config.get_verbosity() <= 0:
        for report in (*stats.get("passed", ()), *stats.get("xfailed", ())):
            report.user_properties = []
        warnings = [each for each in stats.pop("warnings", ()) if not is_expected(each)]
        if warnings:
            stats["warnings"] = warnings
    result = yield
    if is_quick_run(config):
        terminalreporter.write_line("Slow tests were left out: run `make gate`, or name a path.")
    return result
