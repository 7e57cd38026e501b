"""Selects the tests of a run, limits their time, and keeps the end of the run short.

``pytest`` and ``pytest tests`` leave out the tests marked ``slow``. A path, ``-k``, ``-m`` or
``--last-failed`` chooses tests, and every chosen test runs. ``--tier`` keeps the tests of one tier
(``tests/support/tiers.py``), of the whole suite or of the chosen tests.
"""

import re
from collections import Counter
from pathlib import Path

import pytest

from tests.support.durations import Recorder, read_durations
from tests.support.shipped_traces import TRACES, shipped_traces
from tests.support.tiers import GATE, LANDING, RELEASE, SHARDS, Tiers, read_release_tests

SLOW_MODULE = re.compile(r"^pytestmark = \[?pytest\.mark\.slow\b", re.MULTILINE)

TIER_CHOICES = ("all", LANDING, RELEASE, GATE, "long", *SHARDS)

BASE_TIME_LIMIT = 600
"""Any test may be the one that sets up a shared fixture, or may wait for ``HANG_SECONDS``."""

SLOWDOWN = 20
"""Allows for a computer that is five times slower, and runs four processes on each core."""

UNRECORDED_SECONDS = 60
"""What the time limit assumes of a slow test without a duration."""


def pytest_addoption(parser):
    parser.addoption("--tier", choices=TIER_CHOICES, help="run only the tests of this tier")
    parser.addoption("--rewrite-drift", action="store_true", help="update how stored traces replay")
    parser.addoption(
        "--record-durations", type=Path, metavar="LOG", help="write each test's duration to LOG"
    )


class FailureAnnouncer:
    """Names each failure at once, since a long run may be stopped before its summary."""

    def __init__(self, config):
        self._plugins = config.pluginmanager

    def pytest_runtest_logreport(self, report):
        if report.failed:
            terminal = self._plugins.get_plugin("terminalreporter")
            terminal.write(f"\nfailed: {report.nodeid}\n", flush=True)


def pytest_configure(config):
    if config.getoption("tier") and not hasattr(config, "workerinput"):
        config.pluginmanager.register(FailureAnnouncer(config))
    if name := config.getoption("record_durations"):
        log = config.invocation_params.dir / name
        if not hasattr(config, "workerinput"):  # the workers of xdist share the log
            log.parent.mkdir(parents=True, exist_ok=True)
            log.write_text("")
        config.pluginmanager.register(Recorder(log))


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
    is_chosen = any(map(config.getoption, ("keyword", "markexpr", "tier"))) or repeats_failures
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


def is_slow(item):
    return item.get_closest_marker("slow") is not None


def in_tier(items, choice, root):
    if choice == "all":
        return list(items)
    if choice in (LANDING, RELEASE):
        listed = read_release_tests(root)
        waiting = {item for item in items if is_slow(item) and item.nodeid in listed}
        return [item for item in items if (RELEASE if item in waiting else LANDING) == choice]
    tiers = Tiers(read_durations(root))
    wanted = SHARDS if choice == "long" else (choice,)
    return [item for item in items if tiers.tier_of(item.nodeid, is_slow(item)) in wanted]


def limit_time(item, durations):
    """Use the alarm, which wavetank's timers share. A second thread would disable its workers."""
    seconds = durations.get(item.nodeid, UNRECORDED_SECONDS) if is_slow(item) else 0
    item.add_marker(pytest.mark.timeout(BASE_TIME_LIMIT + SLOWDOWN * seconds, method="signal"))


def has_default_time_limits(config):
    """The environments of the dependency samples lack pytest-timeout, and ``--timeout`` wins."""
    return config.pluginmanager.hasplugin("timeout") and config.getoption("timeout") is None


@pytest.hookimpl(trylast=True)  # or `-k timeout` would match the marker of every test
def pytest_collection_modifyitems(config, items):
    if not names_paths(config):
        items[:] = [item for item in items if not is_private_trace(item.path)]
    if is_quick_run(config):
        items[:] = [item for item in items if not is_slow(item)]
    if choice := config.getoption("tier"):
        items[:] = in_tier(items, choice, config.rootpath)
    if has_default_time_limits(config):
        durations = read_durations(config.rootpath)
        for item in items:
            limit_time(item, durations)


def is_expected(warning):
    """Tests of weak tests cause WeakPassWarnings."""
    return "WeakPassWarning: " in warning.message


def tier_summary(stats, durations):
    """Yield what a tier has skipped, and how many of its slow tests have no duration."""
    reasons = Counter(report.longrepr[-1] for report in stats.get("skipped", ()))
    for reason, count in sorted(reasons.items()):
        yield f"{count} skipped: {reason.removeprefix('Skipped: ')}"
    slow = [report for report in stats.get("passed", ()) if "slow" in report.keywords]
    if new := [report for report in slow if report.nodeid not in durations]:
        seconds = sum(report.duration for report in new)
        yield f"{len(new)} slow tests ({seconds:.0f} s) have no duration: run `make durations`."


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter, config):
    """Print expected warnings and the summaries of passed machines only for paths, or with -v."""
    stats = terminalreporter.stats
    is_brief = not names_paths(config) or config.getoption("tier") in ("all", LANDING)
    if is_brief and config.get_verbosity() <= 0:
        for report in (*stats.get("passed", ()), *stats.get("xfailed", ())):
            report.user_properties = []
        warnings = [each for each in stats.pop("warnings", ()) if not is_expected(each)]
        if warnings:
            stats["warnings"] = warnings
    result = yield
    if is_quick_run(config):
        terminalreporter.write_line(
            "Slow tests were left out: run `make test-slow` or `make gate`, or name a path."
        )
    if config.getoption("tier"):
        for line in tier_summary(stats, read_durations(config.rootpath)):
            terminalreporter.write_line(line)
    return result
