"""Leader election state of one process.

Models the state and rules of client-go's ``LeaderElector`` (tools/leaderelection). The leader is
the holder of the component's Lease, for as long as it renews the Lease in time. Candidates do not
trust the timestamps in the Lease, which come from another clock. Each measures from when it last
observed a change, in seconds since the simulation began, unaffected by wall clock jumps (Go's
monotonic clock). There is no fencing: writes from a former leader are not rejected
(kubernetes/client-go#448).
"""

from __future__ import annotations

from wavetank.model.api.coordination import LeaseSpec
from wavetank.model.evolve import evolve
from wavetank.model.semantic_types import Moment, ProcessName, Revision
from wavetank.model.values import frozen

LEASE_DURATION = 15
"""Seconds without a change to the Lease after which another candidate may acquire it."""

RENEW_DEADLINE = 10
"""Seconds within which the leader must renew the Lease; otherwise its process exits."""

RETRY_PERIOD = 2
"""Seconds between attempts."""

JITTER_FACTOR = 1.2
"""A standby adds up to this many retry periods to each wait."""

LEADER_ELECTION_KEY = "leader election"
"""The key under which the election programs run, outside the work queue."""

LEADER_LEASE_NAMESPACE = "kube-system"
"""The namespace of the leader election Leases."""

EMPTY_LEASE_RECORD = LeaseSpec(lease_duration_seconds=None)


@frozen
class ElectionState:
    """The leader election state of one process.

    - ``component``: the component whose leader is elected, and the name of the Lease.
    - ``name``, ``life``: the process's name and its number of starts, which form its identity.
    - ``record``, ``resource_version``: the Lease as last observed, and its version.
    - ``observed``: when the process observed that record.
    - ``again``: the time of the next attempt.
    - ``until``: when its leadership ends unless renewed, or None if it is not the leader.
    - ``tried``: when its last successful attempt began.
    - ``lease_duration``, ``renew_deadline``, ``retry_period``: its flags, in seconds.
    - ``is_late``: as a standby, it has the jitter that delays a takeover most. Otherwise none.
    """

    component: ProcessName
    name: ProcessName
    life: int = 1
    record: LeaseSpec = EMPTY_LEASE_RECORD
    resource_version: Revision = 0
    observed: Moment = 0
    again: Moment = 0
    until: Moment | None = None
    tried: Moment = 0
    lease_duration: int = LEASE_DURATION
    renew_deadline: int = RENEW_DEADLINE
    retry_period: int = RETRY_PERIOD
    is_late: bool = False

    @property
    def identity(self) -> str:
        """Return the holder identity. It changes on each start, like upstream's random suffix."""
        return f"{self.name}_{self.life}"

    @property
    def leads(self) -> bool:
        """Return whether the process believes that it is the leader."""
        return self.until is not None

    @property
    def longest_wait(self) -> int:
        """Return the most whole seconds that a standby waits between attempts."""
        return int(self.retry_period * (1 + JITTER_FACTOR))

    @property
    def response_delay(self) -> int:
        """Return the seconds from the start of the last successful attempt to its response."""
        return self.observed - self.tried


def reset_after_restart(candidacy: ElectionState) -> ElectionState:
    """Return the election state after a restart: nothing observed, and a new identity.

    The process therefore does not resume a Lease that it held before the restart.
    """
    return ElectionState(
        candidacy.component,
        candidacy.name,
        candidacy.life + 1,
        lease_duration=candidacy.lease_duration,
        renew_deadline=candidacy.renew_deadline,
        retry_period=candidacy.retry_period,
        is_late=candidacy.is_late,
    )


def next_attempt_time(candidacy: ElectionState, now: Moment) -> Moment:
    """Return when a process makes its next attempt, if the last one has ended ``now``.

    A late standby times its attempts so that one fails in the last second before the Lease expires.
    """
    shortest = candidacy.retry_period
    if candidacy.leads or not candidacy.is_late:
        return now + shortest
    last_second = candidacy.observed + (candidacy.record.lease_duration_seconds or 0) - 1
    latest = now + candidacy.longest_wait
    if last_second < now + shortest:
        return latest
    return last_second if last_second <= latest else min(latest, last_second - shortest)


def with_observed_record(
    candidacy: ElectionState, record: LeaseSpec, resource_version: int, now: int
) -> ElectionState:
    """Record a read of the Lease. Only a changed record resets the observation time."""
    if record == candidacy.record:
        return evolve(candidacy, resource_version=resource_version)
    return evolve(candidacy, record=record, resource_version=resource_version, observed=now)


def can_acquire_lease(candidacy: ElectionState, silent_for: int) -> bool:
    """Return whether the Lease, as last observed, is unheld, held by this process or expired.

    ``silent_for`` is the number of seconds since the Lease was last seen to change.
    """
    record = candidacy.record
    if record.holder_identity in ("", candidacy.identity):
        return True
    return silent_for >= (record.lease_duration_seconds or 0)


def acquire_or_renew_record(candidacy: ElectionState, wall_clock: int) -> LeaseSpec:
    """Return the Lease record to write: a renewal if the process holds it, else an acquisition.

    Two renewals within one second still differ, as real ones do through their microseconds.
    """
    record = candidacy.record
    if record.holder_identity == candidacy.identity:
        renewed = max(wall_clock, record.renew_time + 1)
        return evolve(record, renew_time=renewed, lease_duration_seconds=candidacy.lease_duration)
    return LeaseSpec(
        holder_identity=candidacy.identity,
        renew_time=wall_clock,
        acquire_time=wall_clock,
        lease_duration_seconds=candidacy.lease_duration,
        lease_transitions=record.lease_transitions + (1 if candidacy.resource_version else 0),
    )


def lease_release_record(record: LeaseSpec, wall_clock: int) -> LeaseSpec:
    """Return the record that releases the Lease (``ReleaseOnCancel``): no holder, 1 s duration."""
    return evolve(
        record,
        holder_identity="",
        renew_time=wall_clock,
        acquire_time=wall_clock,
        lease_duration_seconds=1,
    )


def with_written_record(
    candidacy: ElectionState, record: LeaseSpec, resource_version: int, tried: int, now: int
) -> ElectionState:
    """Record a successful write of the Lease, which makes the process the leader.

    A process that was already the leader waits for the retry period before its next round of
    attempts, and the renew deadline counts from then.
    """
    pause = candidacy.retry_period if candidacy.leads else 0
    return evolve(
        candidacy,
        record=record,
        resource_version=resource_version,
        observed=now,
        tried=tried,
        until=now + pause + candidacy.renew_deadline,
    )
