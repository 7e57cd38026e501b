"""Measures the time that an operator process has had, whatever the load of the machine.

It counts the time in which the process computes, or sleeps with no request unread. It leaves out
the time in which the process waits for a CPU, a disk or wavetank, or is stopped. A wait counts with
the length that was asked for, so a pause of wavetank or of the whole machine adds nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from wavetank.programs.processes.process_group import GroupThreadActivity, ProcessGroup

MAX_STALL_S = 300.0
"""Seconds of waiting for a process that neither runs nor sleeps, after which a run is undecided."""


class CutShortError(Exception):
    """The operator has not become idle within the limit, or has sent too many requests."""


class WaitMeasurement(NamedTuple):
    """One wait: the ``seconds`` of it that count, of which all processes were ``idle`` for some."""

    has_traffic: bool
    seconds: float = 0.0
    idle: float = 0.0


class Stopwatch:
    """``seconds`` and ``idle`` are the sums of all laps. Both are lower bounds of real time."""

    def __init__(self) -> None:
        self.seconds = self.idle = self._stalled = 0.0
        self._usage: dict[ProcessGroup, GroupThreadActivity] = {}

    def wait(
        self, processes: Sequence[ProcessGroup], poll: Callable[[float], bool], seconds: float
    ) -> WaitMeasurement:
        """Wait for traffic with ``poll``. Only the time that each of the processes had counts."""
        if poll(seconds):
            return WaitMeasurement(has_traffic=True)
        laps = [self._measure(each, seconds) for each in processes]
        if poll(0):  # it has sent a request since, and sleeps until the response
            return WaitMeasurement(has_traffic=True)
        lap = WaitMeasurement(
            False, min(each.seconds for each in laps), min(each.idle for each in laps)
        )
        self.seconds += lap.seconds
        self.idle += lap.idle
        self._stalled = 0.0 if lap.seconds else self._stalled + seconds
        if self._stalled > MAX_STALL_S:
            self._stalled = 0.0
            raise CutShortError
        return lap

    def _measure(self, process: ProcessGroup, seconds: float) -> WaitMeasurement:
        before = self._usage.get(process, GroupThreadActivity(False, {}))
        after = self._usage[process] = process.usage()
        running = queued = idle = 0.0
        for thread, times in after.threads.items():
            earlier = before.threads.get(thread, (0.0, 0.0))
            running += max(times[0] - earlier[0], 0.0)
            queued += max(times[1] - earlier[1], 0.0)
        if before.is_asleep and after.is_asleep:
            idle = max(seconds - running - queued, 0.0)
        elif not after.threads:  # this system does not tell computing from waiting for a CPU
            running = seconds
        return WaitMeasurement(False, min(idle + running, seconds), idle)
