"""Leader election programs: acquire, renew and release the Lease.

Models ``tryAcquireOrRenew``, ``renew`` and ``release`` (client-go tools/leaderelection). Each write
carries the resourceVersion that it is based on, so one of two concurrent attempts is rejected. Time
may pass between any two requests, so the clock is read after each response.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.coordination import Lease, LeaseSpec
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.apiserver.requests import Create, Get, Response, Update
from wavetank.model.client.effects import (
    Effect,
    Look,
    ReadMonotonicClock,
    Reconciled,
    Reconciling,
    SetElectionState,
)
from wavetank.model.client.election_state import (
    EMPTY_LEASE_RECORD,
    LEADER_LEASE_NAMESPACE,
    ElectionState,
    acquire_or_renew_record,
    can_acquire_lease,
    lease_release_record,
    next_attempt_time,
    with_observed_record,
    with_written_record,
)
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program


@program
def campaign(candidacy: ElectionState) -> Reconciling:
    """Make one election attempt. A new leader renews immediately, as its renew loop starts."""
    was_leader = candidacy.leads
    candidacy = yield from try_acquire_or_renew(candidacy)
    if candidacy.leads and not was_leader:
        yield SetElectionState(candidacy)
        candidacy = yield from try_acquire_or_renew(candidacy)
    now: int = yield ReadMonotonicClock()
    yield SetElectionState(evolve(candidacy, again=next_attempt_time(candidacy, now)))
    if candidacy.leads:
        return Reconciled(note="holds the Lease")
    holder = candidacy.record.holder_identity
    return Reconciled(note=f"the Lease is held by {holder}" if holder else "no leader is known")


def try_acquire_or_renew(candidacy: ElectionState) -> Program[Effect, Any, ElectionState]:
    """Try once to acquire or renew the Lease; return the new election state.

    A failed attempt does not extend the process's leadership.
    """
    attempt_start: int = yield ReadMonotonicClock()
    view: View = yield Look()
    if candidacy.record.holder_identity == candidacy.identity:  # fast path: probably unchanged
        renewed: Response = yield lease_update_request(
            candidacy, acquire_or_renew_record(candidacy, view.now)
        )
        if renewed.ok:
            return (yield from _record_lease_write(candidacy, renewed, attempt_start))
    found: Response = yield Get(Lease.kind, f"{LEADER_LEASE_NAMESPACE}/{candidacy.component}")
    if found.ok:
        now: int = yield ReadMonotonicClock()
        candidacy = with_observed_record(candidacy, found.obj.spec, found.resource_version, now)
        if not can_acquire_lease(candidacy, (yield from seconds_since_lease_change(candidacy))):
            return candidacy
        written: Response = yield lease_update_request(
            candidacy, acquire_or_renew_record(candidacy, view.now)
        )
    elif found.code == 404:
        candidacy = evolve(candidacy, record=EMPTY_LEASE_RECORD, resource_version=0)
        written = yield Create(build_lease(candidacy, acquire_or_renew_record(candidacy, view.now)))
    else:
        return candidacy
    return (
        (yield from _record_lease_write(candidacy, written, attempt_start))
        if written.ok
        else candidacy
    )


def seconds_since_lease_change(candidacy: ElectionState) -> Program[Effect, Any, int]:
    """Return the number of seconds since the process last saw the Lease change."""
    now: int = yield ReadMonotonicClock()
    return now - candidacy.observed


def _record_lease_write(
    candidacy: ElectionState, written: Response, attempt_start: int
) -> Program[Effect, Any, ElectionState]:
    now: int = yield ReadMonotonicClock()
    version = written.resource_version
    return with_written_record(candidacy, written.obj.spec, version, attempt_start, now)


def lease_update_request(candidacy: ElectionState, record: LeaseSpec) -> Update:
    """Return an update of the Lease that fails if it has been written since it was last read."""
    return Update(build_lease(candidacy, record), candidacy.resource_version)


def build_lease(candidacy: ElectionState, record: LeaseSpec) -> Lease:
    """Return the component's Lease with this record."""
    return Lease(ObjectMeta(name=candidacy.component, namespace=LEADER_LEASE_NAMESPACE), record)


@program
def release_lease(candidacy: ElectionState) -> Reconciling:
    """Release the Lease by clearing its holder; the last request of a leader that shuts down."""
    view: View = yield Look()
    response: Response = yield lease_update_request(
        candidacy, lease_release_record(candidacy.record, view.now)
    )
    return Reconciled(note="released the Lease" if response.ok else "did not release the Lease")
