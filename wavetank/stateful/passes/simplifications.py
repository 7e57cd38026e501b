"""The lines of a pass on what the simulation of threads, clients and requests leaves out."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from enum import Enum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from wavetank.stateful.calls.call_history import CallHistory
    from wavetank.stateful.execution.simulated_time import SimulatedTime


class Simplification(Enum):
    """A difference from real processes that can hide a failure. Its value is its line."""

    PLAIN_VARIABLES = "not tried: races between threads on plain variables"
    SILENT_WATCHES = "not tried: silent watches"
    QUIET_THREADS = "assumed: after the function, threads stay idle once the cluster is quiet"
    ONE_CLOCK = "assumed: all clients have the same date and monotonic clock"
    INSTANT_CALLS = "assumed: a call takes no time unless it waits"


def simplifications_in(calls: CallHistory, time: SimulatedTime) -> Iterator[Simplification]:
    """Yield the simplifications that concern a run."""
    logs = [log for _, log in calls.procedures]
    has_clients = any(each.clients and each.clients.count for each in logs)
    if any(each.has_threads for each in logs):
        yield Simplification.PLAIN_VARIABLES
    if any(each.has_threads and each.state_after_function is not None for each in logs):
        yield Simplification.QUIET_THREADS
    if calls.has_untried_silence:
        yield Simplification.SILENT_WATCHES
    if has_clients:
        yield Simplification.ONE_CLOCK
    if has_clients or time.requests:
        yield Simplification.INSTANT_CALLS


def describe_simplifications(found: Collection[Simplification]) -> list[str]:
    """Return the line of each simplification that was found, in a fixed order."""
    return [each.value for each in Simplification if each in found]
