"""Settings and fixtures of the whole test suite."""

import gc
import os
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from math import inf
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

from tests.support import seeds
from tests.support.apart import ProcessResult, run_in_fork
from tests.support.cause_oracle import cause_complaints, causes_are_checked  # noqa: F401
from tests.support.clock import HANG_SECONDS, ManualClock
from tests.support.extras import pytest_make_collect_report, pytest_runtest_makereport  # noqa: F401
from tests.support.real_programs import find_program, require_program
from tests.support.registries import restored_registries
from tests.support.selection import (  # noqa: F401
    pytest_addoption,
    pytest_collection_modifyitems,
    pytest_configure,
    pytest_ignore_collect,
    pytest_terminal_summary,
)
from tests.support.source_caches import cache_source_analysis
from tests.support.time_slices import request_long_time_slices
from wavetank.cli import main
from wavetank.core.processes.garbage_collection import GC_THRESHOLD
from wavetank.core.runs.run import rebuild_initial_states
from wavetank.core.runs.step_failures import record_progress
from wavetank.invariants.feasibility.deadline import WorkLimit, start_deadline
from wavetank.stateful.hypothesis_api.overhead import (
    skip_random_registration,
)

gc.set_threshold(GC_THRESHOLD)  # as in a command
request_long_time_slices()
cache_source_analysis()
signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job starts without it

settings.register_profile(  # the machine may be busy
    "suite", settings.default, deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.load_profile("suite")

# Hypothesis also draws the constants of the local modules that happen to be imported. What a seeded
# test draws would then depend on the tests before it.
providers.is_local_module_file = lambda path: False

collect_ignore = ["cli/regressions/project_with_a_model_package"]
"""A project of somebody else's, whose tests run elsewhere."""

BUILT_IN_TIMEOUTS = (
    "stateful.runner.INTERRUPTED_REPORT_SECONDS",
    "search.explore.delays.search.MAX_SHRINK_SECONDS",
    "search.hunts.dask_pool.CONNECT_TIMEOUT_SECONDS",
    "selftest.etcd_faults.members.START_TIMEOUT",
    "programs.etcd.server.START_TIMEOUT",
    "programs.serve.connections.READ_TIMEOUT_S",
)


def pytest_sessionstart(session: pytest.Session) -> None:
    if seeds.is_seeded():
        session.config.pluginmanager.register(seeds)


def pytest_collection_finish() -> None:
    """Modules and tests stay to the end: the garbage collector need not look at them again."""
    skip_random_registration()  # Hypothesis would warn that it finds no reference to its Random
    gc.freeze()


def pytest_runtest_logfinish() -> None:
    """Finalize a test's garbage before the next test. Later collections skip what is left.

    wavetank would freeze the older objects itself, if this suite did not call ``gc.freeze``.
    """
    gc.collect()
    gc.freeze()


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish() -> None:
    """Collect the garbage before an xdist worker reports that it has finished.

    execnet sends SIGINT to a worker that still runs five seconds after its connection is closed.
    pytest's last collections come in that time, and would traverse all the caches of a long run.
    """
    gc.collect()
    gc.freeze()


@pytest.fixture(scope="session", autouse=True)
def brief_hunts() -> Iterator[None]:
    """A hunt that has found something tries one more run for a shorter case, not 20,000 steps.

    It looks for a deviation's harm only in the recovery phase. What it finds is shrunk all the
    same; commands in new processes do all of it.
    """
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("wavetank.search.hunts.run_shrinker.MAX_SHORTENING_STEPS", 0)
        patch.setattr("wavetank.search.hunts.impact_search.TIMELINE_STEPS", 0)
        patch.setattr("wavetank.search.hunts.impact_search.RANDOM_STEPS", 0)
        yield


@pytest.fixture(scope="session", autouse=True)
def no_fixes() -> Iterator[None]:
    """A failed machine or plain test tries no fix unless it asks to, in a new process too."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("WAVETANK_FIX_SECONDS", "0")
        yield


@pytest.fixture(scope="session", autouse=True)
def full_reports() -> Iterator[None]:
    """A session of pytest that a test starts prints every line, unless the test undoes this."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("WAVETANK_FULL_REPORTS", "1")
        yield


@pytest.fixture(scope="session", autouse=True)
def no_workers() -> Iterator[None]:
    """Timelines stay in the process whose functions a test has patched, and log no progress."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("WAVETANK_JOBS", "1")
        patch.setenv("WAVETANK_LOG_SECONDS", "0")
        yield


@pytest.fixture(scope="session", autouse=True)
def no_progress_lines() -> Iterator[None]:
    """A command's output does not depend on how long it takes."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("wavetank.cli.terminal.LOG_INTERVAL_SECONDS", inf)
        patch.setattr("wavetank.cli.explore.PROGRESS_INTERVAL", inf)
        yield


@pytest.fixture(scope="session", autouse=True)
def no_short_timeouts() -> Iterator[None]:
    """The placement solver's deadlines count work, and built-in timeouts only catch hangs."""
    with pytest.MonkeyPatch.context() as patch:
        for name, module in tuple(sys.modules.items()):
            if (
                name.startswith("wavetank.")
                and vars(module).get("start_deadline") is start_deadline
            ):
                patch.setattr(module, "start_deadline", WorkLimit)
        for name in BUILT_IN_TIMEOUTS:
            with suppress(ImportError):  # an extra is not installed
                patch.setattr(f"wavetank.{name}", HANG_SECONDS)
        yield


@pytest.fixture(scope="module", autouse=True)
def module_registries() -> Iterator[None]:
    """What a module's fixtures register does not outlast the module."""
    with restored_registries():
        yield


@pytest.fixture(autouse=True)
def registries() -> Iterator[None]:
    """The models, invariants, defects and other extensions of a test do not outlast it."""
    with restored_registries():
        yield


@pytest.fixture(autouse=True)
def fresh_initial_states() -> Iterator[None]:
    """A test that patches the model must not share cached initial states with other tests."""
    rebuild_initial_states()
    yield
    rebuild_initial_states()  # a fixture of a wider scope may start a cluster next


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> ManualClock:
    """Timers, deadlines and the hang detector run on a clock that only the test advances."""
    manual = ManualClock()
    monkeypatch.setattr("wavetank.core.interrupts.deadlines.clock", manual)
    return manual


@pytest.fixture
def timed_steps(clock: ManualClock, monkeypatch: pytest.MonkeyPatch) -> ManualClock:
    """Time budgets run on ``clock`` too, and each checked step takes 10 ms of it."""

    def record_step() -> None:
        record_progress()
        clock.compute(0.01)

    monkeypatch.setattr("time.monotonic", clock.now)
    monkeypatch.setattr("wavetank.invariants.feasibility.deadline.monotonic", clock.now)
    monkeypatch.setattr("wavetank.core.runs.run.record_progress", record_step)
    return clock


@pytest.fixture
def no_margins(monkeypatch: pytest.MonkeyPatch) -> None:
    """A failed machine does not bisect its durations, which can take longer than its search."""
    monkeypatch.setattr(
        "wavetank.stateful.explanation.margins.failure_thresholds", lambda *_, **__: []
    )


@pytest.fixture
def helm(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """PATH has helm, which keeps its files in ``tmp_path``."""
    monkeypatch.setenv("PATH", str(Path(require_program("helm")).parent), prepend=os.pathsep)
    for name in ("CACHE", "CONFIG", "DATA"):
        monkeypatch.setenv(f"HELM_{name}_HOME", str(tmp_path / "helm"))


@pytest.fixture
def kustomize(monkeypatch: pytest.MonkeyPatch) -> None:
    """PATH has kustomize, or kubectl, which includes it."""
    program = find_program("kustomize") or require_program("kubectl")
    monkeypatch.setenv("PATH", str(Path(program).parent), prepend=os.pathsep)


@pytest.fixture
def wavetank(tmp_path: Path) -> Callable[..., ProcessResult]:
    """``wavetank(*arguments)``: the command in a process of its own, in ``tmp_path``."""

    def run(*arguments: str, folder: Path = tmp_path, text: str = "") -> ProcessResult:
        return run_in_fork(lambda: main(arguments), folder, text)

    return run
