"""How a process stands in the election of its component's leader.

Models the state and the rules of client-go's ``LeaderElector`` (tools/leaderelection). The leader
is whoever the component's Lease names and who renews it in time. Rules of this file: nobody trusts
the times that are written in the Lease, which are by another's clock. Each counts from the moment
at which it has itself seen the Lease change, in seconds since the start of the world, which no jump
of a wall clock moves (Go's monotonic clock). What the Lease protects knows nothing of it: a write
of one who leads no more is not refused (kubernetes/client-go#448).
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.api.coordination import LeaseSpec
from wavetank.model.evolve import evolve
from wavetank.model.sorts import Moment, ProcessName, Revision

LEASE_DURATION = 15
"""Seconds without a change of the Lease after which another may take it."""

RENEW_DEADLINE = 10
"""Seconds within which the leader must have renewed; else its process ends."""

RETRY_PERIOD = 2
"""Seconds between two tries. (Real candidates wait up to 2.2 times as long, by chance.)"""

ELECTION = "leader election"
"""The key for which the programs of the election run, beside the work queue."""

LEADER_LEASES = "kube-system"
"""The namespace of the leases by which leaders are elected."""

NOBODY = LeaseSpec(lease_duration_seconds=None)


@frozen
class Candidacy:
    """How a process stands in the election.

    ``component``: whose leader is elected, and the name of the Lease; ``name``: of the process;
    ``life``: how often the process has started, part of its identity. ``record``: the Lease as it
    has last seen it, of this ``resource_version``; ``observed``: when it saw that. ``again``: when
    it tries next. ``until``: it leads up to then unless it renews before, None when it does not
    lead; ``tried``: when it began the try that made it so.
    """

    component: ProcessName
    name: ProcessName
    life: int = 1
    record: LeaseSpec = NOBODY
    resource_version: Revision = 0
    observed: Moment = 0
    again: Moment = 0
    until: Moment | None = None
    tried: Moment = 0

    @property
    def identity(self) -> str:
        """What it writes into the Lease; another one after each start, as with a random suffix."""
        return f"{self.name}_{self.life}"

    @property
    def leads(self) -> bool:
        """Whether it holds itself for the leader."""
        return self.until is not None

    @property
    def response_delay(self) -> int:
        """Seconds from the beginning of its last successful try to the answer."""
        return self.observed - self.tried


def started_again(candidacy: Candidacy) -> Candidacy:
    """How the process stands when it starts the next time: it knows nothing, and is somebody else.

    So it does not take up a lease that its earlier life has held.
    """
    return Candidacy(candidacy.component, candidacy.name, candidacy.life + 1)


def having_seen(
    candidacy: Candidacy, record: LeaseSpec, resource_version: int, now: int
) -> Candidacy:
    """It has read the Lease. Only a change starts its clock anew."""
    if record == candidacy.record:
        return evolve(candidacy, resource_version=resource_version)
    return evolve(candidacy, record=record, resource_version=resource_version, observed=now)


def may_take(candidacy: Candidacy, silent_for: int) -> bool:
    """Whether the Lease, as it has seen it, is free, its own, or has been silent for too long.

    ``silent_for``: seconds without a change of it.
    """
    record = candidacy.record
    if record.holder_identity in ("", candidacy.identity):
        return True
    return silent_for >= (record.lease_duration_seconds or 0)


def claimed(candidacy: Candidacy, wall_clock: int) -> LeaseSpec:
    """The Lease as it wants to write it: renewed if it holds it already, else taken over.

    Two renewals within a second differ all the same, as they do with the microseconds of real ones.
    """
    record = candidacy.record
    if record.holder_identity == candidacy.identity:
        renewed = max(wall_clock, record.renew_time + 1)
        return evolve(record, renew_time=renewed, lease_duration_seconds=LEASE_DURATION)
    return LeaseSpec(
        holder_identity=candidacy.identity,
        renew_time=wall_clock,
        acquire_time=wall_clock,
        lease_duration_seconds=LEASE_DURATION,
        lease_transitions=record.lease_transitions + (1 if candidacy.resource_version else 0),
    )


def released(record: LeaseSpec, wall_clock: int) -> LeaseSpec:
    """The Lease as who gives it back writes it (``ReleaseOnCancel``): nobody's, and soon silent."""
    return evolve(
        record,
        holder_identity="",
        renew_time=wall_clock,
        acquire_time=wall_clock,
        lease_duration_seconds=1,
    )


def having_written(
    candidacy: Candidacy, record: LeaseSpec, resource_version: int, tried: int, now: int
) -> Candidacy:
    """It has the answer that the Lease is written: it leads.

    One who led before waits for :data:`RETRY_PERIOD` until its next round of tries begins; the
    deadline counts from there.
    """
    pause = RETRY_PERIOD if candidacy.leads else 0
    return evolve(
        candidacy,
        record=record,
        resource_version=resource_version,
        observed=now,
        tried=tried,
        until=now + pause + RENEW_DEADLINE,
    )
