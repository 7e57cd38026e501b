"""The pauses of one call of ``concurrently``: who may pause, who is paused, and what that outlasts.

A run has one pause. A client that renews a lease can share it, because the two functions may stand
for one process. A run also has one cut-off, which is timed in the same way.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import TYPE_CHECKING, Any

from wavetank.core.traces.places import Interruption
from wavetank.stateful.calls.call_records import CallRecord
from wavetank.stateful.calls.concurrency.client_log import Absence, ClientLog
from wavetank.stateful.calls.concurrency.leases import LiveLease, expired_leases, live_leases

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution

MAX_POINTS_IN_PAUSE = 1500
"""A default pause that has outlasted the leases ends once the others have passed this many switch
points. They are then polling, which is costly.
"""

NOTICE_SECONDS = 2
"""The time in which clients that poll so fast notice the end of a lease."""


class Pauses:
    """Times the absences. ``limit`` is the argument ``pause``; ``active`` has the ongoing ones."""

    def __init__(self, execution: Execution[Any], log: ClientLog, limit: float | None) -> None:
        self._execution = execution
        self._time = execution.time
        self._log = log
        self._limit = limit
        self._leases: dict[Absence, list[LiveLease]] = {}
        self._owners: dict[int, int] = {}
        self._endangered: dict[Absence, list[LiveLease]] = {}
        self.active: list[Absence] = []

    def _active_by(self, event: Interruption) -> list[Absence]:
        return [each for each in self.active if each.event is event]

    def is_paused(self, client: int) -> bool:
        """Return whether the client with this number is paused."""
        return any(each.client == client for each in self._active_by(Interruption.PAUSE))

    def cut_off_of(self, client: int) -> Absence | None:
        """Return the cut-off of the client with this number, while it lasts."""
        cut_offs = self._active_by(Interruption.CUT_OFF)
        return next((each for each in cut_offs if each.client == client), None)

    def note_network_use(self, client: int) -> None:
        """Record that a client needs the network, which a longer cut-off would still deny it."""
        for each in self._log.cut_offs:
            if each.client == client and each.end <= self._time.now:
                each.is_end_noticed = True

    def longest_possible(self, *, is_renewal: bool) -> float | None:
        """Return how long the running client could pause now, or None for the default length."""
        if not self._log.pauses:
            return self._limit
        active = self._active_by(Interruption.PAUSE)
        is_shared = is_renewal and len(self._log.pauses) == len(active) == 1
        return active[0].end - self._time.now if is_shared else 0

    def allowed(self, seconds: float) -> float:
        """Return the length of a planned pause. A trace may be older than the argument."""
        return seconds if self._limit is None else min(seconds, self._limit)

    def begin(self, event: Interruption, client: int, seconds: float) -> Absence:
        """Pause a client, or cut it off."""
        now = self._time.now
        absence = Absence(event, client, now, now + seconds, self._execution.state)
        self._leases[absence] = live_leases(self._execution)
        self._log.absences.append(absence)
        self.active.append(absence)
        return absence

    def note_lease_owner(self, lease: int, client: int) -> None:
        """Record that a client has been granted a lease of etcd, or has renewed it."""
        self._owners[lease] = client
        for leases in self._endangered.values():
            leases[:] = [each for each in leases if each.id != lease]

    def note_call_of(self, client: int) -> None:
        """Record the live leases' lengths, and which leases a client has lost since its pause."""
        for each in live_leases(self._execution):
            self._log.note_duration(each.seconds)
        for pause in [each for each in self._endangered if each.client == client]:
            seconds = self._time.clock - int(pause.end)
            for each in expired_leases(self._execution, self._endangered[pause], seconds):
                self._endangered[pause].remove(each)
                pause.note_late_expiry(each.name)

    def note_point(self, line: Hashable) -> None:
        """Record that a client is at a switch point."""
        for each in self.active:
            each.note_activity(line, self._time.now)

    def note_timeout(self, call: CallRecord) -> None:
        """Record that a client's wait has lasted until its deadline."""
        for each in self._log.pauses:
            if each.client != call.client and self._time.now <= each.end:
                each.waits.setdefault(call.stack, call)

    def end_due(self) -> list[int]:
        """End the absences that are over. Return the clients whose pauses have ended."""
        now = self._time.now
        pauses = self._active_by(Interruption.PAUSE)
        if pauses and self._limit is None and self._is_too_costly(pauses[0]):
            for each in pauses:
                each.cut_short(now)
        for each in [each for each in self.active if each.end <= now]:
            self._end(each)
        return [each.client for each in pauses if each not in self.active]

    def end_all(self) -> None:
        """End all absences, since the run has ended."""
        for each in tuple(self.active):
            self._end(each)

    def _is_too_costly(self, pause: Absence) -> bool:
        if pause.calls < MAX_POINTS_IN_PAUSE:
            return False
        longest = max((each.seconds for each in self._leases[pause]), default=0)
        return pause.start + longest + NOTICE_SECONDS <= self._time.now < pause.end

    def _end(self, absence: Absence) -> None:
        self.active.remove(absence)
        seconds = self._time.clock - int(absence.start)
        expired = expired_leases(self._execution, self._leases[absence], seconds)
        own = [each for each in expired if self._owners.get(each.id) == absence.client]
        absence.note_end(self._time.now, tuple(each.name for each in own or expired))
        live = live_leases(self._execution)
        self._endangered[absence] = [e for e in live if self._owners.get(e.id) == absence.client]
