"""Runs a copy of a test, with its fixtures and parameters, to replay one of its traces.

In a function that takes ``tank`` and in a machine's ``TestCase``, the replay takes the place of the
search. A plain test simply runs again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from wavetank.core.context_variables import setting
from wavetank.core.interrupts.ending import ending_on_interrupt
from wavetank.core.traces.machines import find_machine
from wavetank.core.traces.trace import MachineRecord, Trace
from wavetank.plugin import private_api
from wavetank.plugin.functions import take_over
from wavetank.plugin.tank_fixture import is_searched
from wavetank.plugin.trace_origins import REPLAY_KEY, expects_failure
from wavetank.stateful.base import MachineClass
from wavetank.stateful.functions.function import SearchedFunction
from wavetank.stateful.functions.machine import machine_of
from wavetank.stateful.unittest_case import REPLAY_IN_PLACE


class Replay:
    """The replay of a ``trace`` through a ``test``. ``work`` gets the class instead of a search.

    - ``item``: the copy of the test, which saves no trace and tries no fix.
    - ``failures``: the traces that the copy would have saved.
    """

    def __init__(
        self, test: pytest.Function, trace: Trace, work: Callable[[MachineClass], None]
    ) -> None:
        assert trace.machine is not None
        self.test = test
        self.trace = trace
        self.failures: list[Trace] = []
        self.item = private_api.copy_test(test)
        self.item.stash[REPLAY_KEY] = self
        self._record: MachineRecord = trace.machine
        self._work = work

    @contextmanager
    def running(self) -> Iterator[None]:
        """Run the copy in the block."""
        if expects_failure(self.item) or expects_failure(self.test):
            self._expect_failure()
        if is_searched(self.item) and "runtest" not in vars(self.item):
            take_over(self.item, self._replay_function)
        is_test_case = hasattr(self.item.cls, "wavetank_machine")
        with setting(REPLAY_IN_PLACE, self._replay_machine if is_test_case else None):
            yield

    def _expect_failure(self) -> None:
        # A strict mark does not apply, because the test may now fail by other steps.
        may_run = all(each.kwargs.get("run", True) for each in self.item.iter_markers("xfail"))
        reason = f"{self.test.nodeid} is expected to fail"
        mark = pytest.mark.xfail(reason=reason, strict=False, run=may_run)
        self.item.add_marker(mark, append=False)

    def _replay_function(self, test: SearchedFunction) -> None:
        __tracebackhide__ = True
        with ending_on_interrupt():
            self._work(machine_of(test, trace=self.trace))

    def _replay_machine(self, machine: MachineClass) -> bool:
        """Replay the trace if it belongs to this machine, and return whether it does."""
        # A ``runTest`` may run other machines too, and the trace's machine may have a new name.
        __tracebackhide__ = True
        case: Any = self.item.cls
        is_gone = "<locals>" not in self._record.name and find_machine(self._record) is None
        is_renamed = is_gone and machine is case.wavetank_machine
        if machine.__qualname__ != self._record.name and not is_renamed:
            return False
        with ending_on_interrupt():
            self._work(machine)
        return True
