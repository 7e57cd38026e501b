"""The interruptions of clients that are worth trying, and their lengths.

The search of schedules and the replay of a trace both take them from here, so that a replay tries
what the search would try now. A pause or a cut-off is first played at its full length, which shows
the moments at which it is worth ending it.
"""

from __future__ import annotations

from collections.abc import Iterator

from attrs import evolve

from wavetank.core.traces.places import QUICK_FAILURE_SECONDS, Injection, Interruption
from wavetank.stateful.calls.concurrency.client_log import Absence, ClientLog, SwitchPoint

MAX_SHORTER_LENGTHS = 8


def interruptions_at(point: SwitchPoint, clients: ClientLog) -> Iterator[Injection]:
    """Yield what can interrupt a client at a point of a run, each at its full length."""
    if point.may_switch:
        yield Injection(point.place, Interruption.SWITCH)
    if point.pause != 0:
        seconds = clients.default_pause if point.pause is None else point.pause
        yield with_length(Injection(point.place, Interruption.PAUSE), seconds)
    if point.cut_off:
        yield with_length(Injection(point.place, Interruption.CUT_OFF), point.cut_off)


def with_length(injection: Injection, seconds: float) -> Injection:
    """Return a pause or a cut-off with another length."""
    return evolve(injection, place=evolve(injection.place, pause=seconds))


def shorter_lengths(absence: Absence) -> list[float]:
    """Return the shorter lengths to try. Of too many, keep the shortest and the longest."""
    lengths = absence.shorter_lengths()
    half = MAX_SHORTER_LENGTHS // 2
    return lengths if len(lengths) <= MAX_SHORTER_LENGTHS else lengths[:half] + lengths[-half:]


def with_quick_failures(cut_off: Injection, absence: Absence) -> Injection | None:
    """Return the cut-off in which requests fail quickly, if that changes the played ``absence``."""
    if not absence.may_fail_quickly or absence.fails_quickly:
        return None
    return evolve(cut_off, place=evolve(cut_off.place, second=QUICK_FAILURE_SECONDS))
