"""Keeps only the reported run in pytest's captured output and log. A search makes hundreds."""

from __future__ import annotations

import os
from collections.abc import Generator, Iterator
from typing import Any

import pytest

from wavetank.core.output.run_listener import listening_for_runs
from wavetank.plugin import private_api
from wavetank.plugin.item_kinds import is_machine, is_trace_item, runs_machine
from wavetank.plugin.trace_origins import REPLAY_KEY

type _Output = dict[str, str]
"""The captured text of each of a report's sections, such as ``stdout``."""

_OUTPUT_ATTRIBUTE = "wavetank_output"


class RunOutput:
    """A plugin. Its hook runs inside those that capture a test's call."""

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None, Any, Any]:
        """Divide the output of a search or a replay among its runs."""
        __tracebackhide__ = True
        is_replay = is_trace_item(item) or REPLAY_KEY in item.stash
        if not (is_machine(item) or runs_machine(item) or is_replay):
            return (yield)
        runs = _Runs(item, is_replay=is_replay)
        error = None
        try:
            with listening_for_runs(runs):
                return (yield)
        except BaseException as raised:
            error = raised
            raise
        finally:
            runs.report(error or private_api.error_of_test_case(item))


class _Runs:
    """The ``RunListener`` of one test. A failed run's output stays with its error."""

    def __init__(self, item: pytest.Item, *, is_replay: bool) -> None:
        self._item = item
        self._is_replay = is_replay
        self._process = os.getpid()
        self._before_runs: _Output = {}
        self._present = self._before_runs
        self._last_failed: _Output | None = None

    def on_run(self) -> None:
        if os.getpid() == self._process:  # a forked worker shares the files of the capture
            self._end_run()
            self._present = {}

    def on_failed_run(self, error: BaseException) -> None:
        self._last_failed = vars(error).setdefault(_OUTPUT_ATTRIBUTE, self._present)

    def report(self, error: BaseException | None) -> None:
        """Add the output of the run that has ended the test with this error, if any."""
        if self._present is self._before_runs:
            return
        self._end_run()
        outputs = [self._before_runs]
        if error is not None:
            last = self._last_failed if self._is_replay else None
            outputs += list(_outputs_in(error)) or [self._present if last is None else last]
        for section in self._present:
            text = "".join(each.get(section, "") for each in outputs)
            self._item.add_report_section(
                "call", section, text.strip() if section == "log" else text
            )

    def _end_run(self) -> None:
        self._present.update(private_api.take_captured(self._item.config))


def _outputs_in(error: BaseException) -> Iterator[_Output]:
    if _OUTPUT_ATTRIBUTE in vars(error):
        yield vars(error)[_OUTPUT_ATTRIBUTE]
    elif isinstance(error, BaseExceptionGroup):
        for member in error.exceptions:
            yield from _outputs_in(member)
