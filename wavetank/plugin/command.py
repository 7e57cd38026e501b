"""The pytest plugin that carries out a ``ReplayJob`` of ``replay``, ``shrink`` or ``confirm``.

The project's configuration applies, since its tests may need an import mode or their own options.
Those that select, distribute, repeat or report tests do not.
"""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Generator
from typing import Any

import pytest
from attrs import evolve

from wavetank.core.defects.bank import put_back
from wavetank.core.errors import BadInput, InternalError, errors_at
from wavetank.core.runs.internal_errors import is_internal_error
from wavetank.core.traces.controllers import only_needed_controllers
from wavetank.core.traces.machines import placeholder_invariant
from wavetank.core.traces.replay import ReplayResult, defect_of, replay, replay_without_defect
from wavetank.core.traces.replay_jobs import Replayed, ReplayJob
from wavetank.core.traces.saved_tests import saved_test
from wavetank.core.traces.trace import Trace
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants.evaluation import Finding
from wavetank.plugin.patch_file import PATCH_PLUGIN
from wavetank.plugin.replays import Replay
from wavetank.plugin.trace_tests import missing_test_error, runs_machine_itself, select_test
from wavetank.stateful.base import MachineClass

_NEUTRAL_OPTIONS: dict[str, object] = {
    **dict.fromkeys(("collectonly", "setuponly", "setupplan", "pyargs", "usepdb", "trace"), False),
    **dict.fromkeys(("showfixtures", "show_fixtures_per_test", "doctestmodules"), False),
    **dict.fromkeys(("xmlpath", "htmlpath", "report_log", "pastebin"), None),
    "runxfail": True,
    "maxfail": 0,
    # pytest-xdist, pytest-forked, pytest-rerunfailures and pytest-cov
    "numprocesses": 0,
    "dist": "no",
    "distload": False,
    "tx": [],
    "looponfail": False,
    "forked": False,
    "reruns": 0,
    "cov_source": [],
}


def _job_of(config: pytest.Config) -> ReplayJob:
    return next(e for e in config.invocation_params.plugins or () if isinstance(e, ReplayJob))


def _neutralise(options: Namespace, job: ReplayJob) -> None:
    for name in _NEUTRAL_OPTIONS.keys() & vars(options).keys():
        setattr(options, name, _NEUTRAL_OPTIONS[name])
    options.file_or_dir = list(map(str, job.test_files))  # ``addopts`` may have other paths


@pytest.hookimpl(wrapper=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> Generator[None]:
    """Precede the plugins that read their options this early."""
    _neutralise(early_config.known_args_namespace, _job_of(early_config))
    yield


@pytest.hookimpl(wrapper=True)
def pytest_cmdline_main(config: pytest.Config) -> Generator[None, object, object]:
    """Collect only the job's files, in this process."""
    _neutralise(config.option, _job_of(config))
    config.args = list(config.option.file_or_dir)
    config.pluginmanager.set_blocked(PATCH_PLUGIN)  # it would delete the last run's fixes
    config.pluginmanager.register(_Session(_job_of(config)))
    return (yield)


class _Session:
    """A plugin that runs a copy of a test for each trace, and no other test."""

    def __init__(self, job: ReplayJob) -> None:
        self._job = job
        self._tests: list[pytest.Item] = []
        self._not_collected: list[str] = []
        self._errors: list[BaseException] = []

    def pytest_itemcollected(self, item: pytest.Item) -> None:
        """Keep a test, even if an option or a hook deselects it."""
        self._tests.append(item)

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        """Keep the reason why a file has no tests."""
        if isinstance(report.longrepr, tuple):
            self._not_collected.append(f"{report.nodeid}: {report.longrepr[2]}")
        elif report.failed:
            reason = report.longreprtext.strip().rpartition("\n")[2].removeprefix("E ").strip()
            self._not_collected.append(f"{report.nodeid} cannot be imported: {reason}")

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> Generator[None, Any, Any]:
        """Keep the exceptions of a test. That of a ``TestCase`` is known only afterwards."""
        report = yield
        if call.excinfo is not None:
            self._errors.append(call.excinfo.value)
        return report

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self) -> bool:
        """Replay each trace."""
        for path in self._job.traces:
            try:
                trace = read_trace(path)
                with errors_at(str(path), BadInput):
                    replayed = self._replay(trace)
            except (Exception, InternalError) as error:  # the command reports it
                self._job.outcomes[path] = error
            else:
                if replayed is not None:
                    self._job.outcomes[path] = replayed
        return True

    def _replay(self, trace: Trace) -> Replayed | None:
        saved = saved_test(trace.machine, trace.driver)
        assert saved is not None
        if test := select_test(saved, self._tests):
            return self._run_copy(test, trace)
        if runs_machine_itself(saved, self._tests):
            return None
        if self._not_collected:
            raise BadInput("; ".join(self._not_collected))
        raise missing_test_error(saved, self._tests, "the code that --with names")

    def _run_copy(self, test: pytest.Function, trace: Trace) -> Replayed:
        replays: list[Replayed] = []  # a ``runTest`` may run its machine more than once

        def work(machine: MachineClass) -> None:
            replays.append(self._replay_on(machine, trace, test))

        copy = Replay(test, trace, work)
        self._errors.clear()
        test.config.hook.pytest_runtest_protocol(item=copy.item, nextitem=None)
        if test.session.shouldfail or test.session.shouldstop:
            raise KeyboardInterrupt
        if not_held := [each for each in replays if each.result.outcome != "holds"]:
            return not_held[0]
        if copy.failures:
            return _failure_of_test(trace, copy.failures[0])
        if self._errors:
            return _without_verdict(trace, test, self._errors[0])
        passes = ReplayResult("holds", len(trace.actions), f"{test.nodeid} passes now")
        return replays[0] if replays else Replayed(trace, passes)

    def _replay_on(self, machine: MachineClass, trace: Trace, test: pytest.Function) -> Replayed:
        with only_needed_controllers(trace):
            result = replay(trace, machine)
            if confirm := self._job.confirm:
                return Replayed(trace, result, confirmation=confirm(trace, machine=machine))
            if not self._job.shrinks:
                return Replayed(trace, result, replay_without_defect(trace, machine))
            if result.outcome != "same" or result.is_extended:
                return Replayed(trace, result)
            with put_back(defect_of(trace)):
                shrunk = machine.shrink_trace(result.variant or trace)
        assert trace.machine is not None and shrunk.machine is not None
        record = evolve(shrunk.machine, saved_by=test.nodeid, needs_test=trace.machine.needs_test)
        return Replayed(trace, result, shrunk=evolve(shrunk, machine=record))


def _failure_of_test(saved: Trace, found: Trace) -> Replayed:
    """Return the run of a test that has run again as a whole, and has failed."""
    findings = (Finding(placeholder_invariant(found.invariant), found.evidence),)
    why = "; ".join(found.evidence)
    steps = len(found.actions)
    if found.invariant == saved.invariant:
        return Replayed(found, ReplayResult("same", steps, why, findings))
    return Replayed(saved, ReplayResult("other", steps, f"{found.invariant}: {why}", findings))


def _without_verdict(trace: Trace, test: pytest.Function, error: BaseException) -> Replayed:
    """Return the result of a skipped test. Any other exception is an error."""
    if isinstance(error, pytest.skip.Exception):
        why = f"{test.nodeid} is skipped: {error}"
        return Replayed(trace, ReplayResult("unchecked", len(trace.actions), why))
    if isinstance(error, BadInput) or is_internal_error(error):
        raise error
    if isinstance(error, pytest.FixtureLookupError):
        raise BadInput(f"{test.nodeid}: the fixture {error.argname} cannot be found")
    raise BadInput(f"{test.nodeid} ends with {type(error).__name__}: {error}")
