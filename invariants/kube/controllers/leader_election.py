"""Leader election as its Lease shows it: transitions are counted, and a held Lease is respected.

Source: client-go ``tools/leaderelection``.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator

from wavetank.invariants.invariant import history, transition
from wavetank.model.api.coordination import Lease, LeaseSpec
from wavetank.model.client.election_state import LEADER_LEASE_NAMESPACE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import component_name_of
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.semantic_types import ProcessName


def _lease_change(event: ApiEvent) -> tuple[LeaseSpec, LeaseSpec] | None:
    """Return the spec of a leader Lease before and after a write, or None for other writes."""
    leads = event.kind == Lease.kind and event.key.startswith(f"{LEADER_LEASE_NAMESPACE}/")
    if not leads or event.before is None or event.verb == "deleted":
        return None
    return event.before.spec, event.obj.spec


@transition(
    "kube",
    source="client-go leaderelection: leaseTransitions",
    sees=(ApiEvent,),
    of=(Lease.kind,),
)
def lease_transitions_increment_on_new_holder(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A Lease's leaseTransitions increases by one when a new holder acquires it, and only then.

    A new holder must have read the previous record to count correctly. Two that took over from the
    same holder would write the same count.
    """
    for event in observed:
        records = _lease_change(event)
        if records is None:
            continue
        was, now = records
        is_taken = now.holder_identity not in ("", was.holder_identity)
        if now.lease_transitions != was.lease_transitions + is_taken:
            yield (
                f"holderIdentity of Lease {event.key} went from "
                f"{was.holder_identity or '(empty)'} to {now.holder_identity or '(empty)'} and "
                f"leaseTransitions from {was.lease_transitions} to {now.lease_transitions}; "
                f"expected leaseTransitions={was.lease_transitions + is_taken}"
            )


LastLeaseChanges = FrozenMap[str, tuple[LeaseSpec, int]]
"""The record of each leader Lease, and when it was written."""


@history(
    "kube",
    source="client-go leaderelection: tryAcquireOrRenew, release",
    start=LastLeaseChanges(),
    sees=(ApiEvent,),
    of=(Lease.kind,),
)
def lease_taken_over_only_after_expiry(
    last: LastLeaseChanges, seen: ApiEvent
) -> Generator[str, None, LastLeaseChanges]:
    """A candidate takes over a Lease only after its duration has passed without a renewal.

    This holds whatever the candidates' clocks show. Only the holder releases a Lease.
    """
    if not seen.key.startswith(f"{LEADER_LEASE_NAMESPACE}/"):
        return last
    initial = seen.before and seen.before.spec, seen.obj.metadata.creation_timestamp
    now, (was, since) = seen.obj.spec, last.get(seen.key, initial)
    if now == was:
        return last
    is_candidate = seen.key == f"{LEADER_LEASE_NAMESPACE}/{component_name_of(ProcessName(seen.by))}"
    is_candidate &= not hasattr(seen.request, "method")  # a real client's identity is unknown
    if is_candidate and was and seen.before and seen.before.spec == was and was.holder_identity:
        if not now.holder_identity:
            if was.holder_identity.rpartition("_")[0] != seen.by:
                yield f"{seen.sentence()}: it released the Lease of {was.holder_identity}"
        elif now.holder_identity != was.holder_identity:
            silence, duration = seen.at - since, was.lease_duration_seconds or 0
            if silence < duration:
                yield (
                    f"{seen.sentence()}: it took over from {was.holder_identity} {silence} s after "
                    f"the last renewal, although leaseDurationSeconds={duration}"
                )
    return last.set(seen.key, (now, seen.at))
