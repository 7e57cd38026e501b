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
from wavetank.model.client.effects import Ask, Elapsed, Look, Reconciled, Reconciling, Stand
from wavetank.model.client.election_state import (
    LEADER_LEASES,
    NOBODY,
    RETRY_PERIOD,
    Candidacy,
    claimed,
    having_seen,
    having_written,
    may_take,
    released,
)
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program


@program
def campaign(candidacy: Candidacy) -> Reconciling:
    """Make one election attempt. A new leader renews immediately, as its renew loop starts."""
    was_leader = candidacy.leads
    candidacy = yield from try_acquire_or_renew(candidacy)
    if candidacy.leads and not was_leader:
        yield Stand(candidacy)
        candidacy = yield from try_acquire_or_renew(candidacy)
    now: int = yield Elapsed()
    yield Stand(evolve(candidacy, again=now + RETRY_PERIOD))
    if candidacy.leads:
        return Reconciled(note="holds the Lease")
    holder = candidacy.record.holder_identity
    return Reconciled(note=f"the Lease is held by {holder}" if holder else "no leader is known")


def try_acquire_or_renew(candidacy: Candidacy) -> Program[Ask, Any, Candidacy]:
    """Try once to acquire or renew the Lease; return the new election state.

    A failed attempt does not extend the process's leadership.
    """
    tried: int = yield Elapsed()
    view: View = yield Look()
    if candidacy.record.holder_identity == candidacy.identity:  # fast path: probably unchanged
        renewed: Response = yield change(candidacy, claimed(candidacy, view.now))
        if renewed.ok:
            return (yield from _succeeded(candidacy, renewed, tried))
    found: Response = yield Get(Lease.kind, f"{LEADER_LEASES}/{candidacy.component}")
    if found.ok:
        now: int = yield Elapsed()
        candidacy = having_seen(candidacy, found.obj.spec, found.resource_version, now)
        if not may_take(candidacy, (yield from silence(candidacy))):
            return candidacy
        written: Response = yield change(candidacy, claimed(candidacy, view.now))
    elif found.code == 404:
        candidacy = evolve(candidacy, record=NOBODY, resource_version=0)
        written = yield Create(lease_of(candidacy, claimed(candidacy, view.now)))
    else:
        return candidacy
    return (yield from _succeeded(candidacy, written, tried)) if written.ok else candidacy


def silence(candidacy: Candidacy) -> Program[Ask, Any, int]:
    """Return the number of seconds since the process last saw the Lease change."""
    now: int = yield Elapsed()
    return now - candidacy.observed


def _succeeded(candidacy: Candidacy, written: Response, tried: int) -> Program[Ask, Any, Candidacy]:
    now: int = yield Elapsed()
    version = written.resource_version
    return having_written(candidacy, written.obj.spec, version, tried, now)


def change(candidacy: Candidacy, record: LeaseSpec) -> Update:
    """Return an update of the Lease that fails if it has been written since it was last read."""
    return Update(lease_of(candidacy, record), candidacy.resource_version)


def lease_of(candidacy: Candidacy, record: LeaseSpec) -> Lease:
    """Return the component's Lease with this record."""
    return Lease(ObjectMeta(name=candidacy.component, namespace=LEADER_LEASES), record)


@program
def release(candidacy: Candidacy) -> Reconciling:
    """Release the Lease by clearing its holder; the last request of a leader that shuts down."""
    view: View = yield Look()
    response: Response = yield change(candidacy, released(candidacy.record, view.now))
    return Reconciled(note="released the Lease" if response.ok else "did not release the Lease")
