"""What must hold of the election of leaders by Lease.

Sources: client-go tools/leaderelection, and ``kubernetes_invariants`` names in brackets. Rules of
this file: who leads is what a process holds itself for; who has the Lease is what the API says. The
two part when an answer is slow, which no client can help: nothing refuses the writes of a leader
that was taken over from (anomaly K1).
"""

from __future__ import annotations

from collections.abc import Generator, Iterator

from attrs import frozen

from wavetank.invariants.invariant import always, eventually, history, sometimes, transition
from wavetank.invariants.kube.views import processes
from wavetank.model.api.coordination import Lease, LeaseSpec
from wavetank.model.client.candidacy import (
    ELECTION,
    LEADER_LEASES,
    LEASE_DURATION,
    RENEW_DEADLINE,
    RETRY_PERIOD,
    Candidacy,
)
from wavetank.model.cluster.cast import component_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.leadership import MISS_DEADLINE, candidates, elects, leaders
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

SLOWEST_ANSWER = LEASE_DURATION - RENEW_DEADLINE - RETRY_PERIOD
"""Seconds that an answer may take without two processes leading at once."""


def _rivals(plane: ControlPlane) -> Iterator[tuple[Candidacy, ...]]:
    """The leaders of each component that has more than one."""
    found: dict[str, list[Candidacy]] = {}
    for leader in leaders(plane):
        found.setdefault(leader.component, []).append(leader)
    return (tuple(each) for each in found.values() if len(each) > 1)


def _names(rivals: tuple[Candidacy, ...]) -> str:
    return " and ".join(each.name for each in rivals)


@always(
    "kube",
    source="client-go leaderelection: LeaseDuration, RenewDeadline [LEAD-1b]",
    when=processes,
)
def one_leader_while_answers_are_quick(plane: ControlPlane) -> Iterator[str]:
    """No two processes of a component lead at once, unless an answer took more than 3 seconds.

    Or one was made to miss its deadline: it tries no more before its end.
    """
    if plane.config.controller_replicas == 1:
        return
    for rivals in _rivals(plane):
        if MISS_DEADLINE in plane.config.faults and any(e.again == e.until for e in rivals):
            continue
        if all(each.response_delay <= SLOWEST_ANSWER for each in rivals):
            yield f"{_names(rivals)} both lead, and no answer to either was slow"


@always("kube", source="kubernetes/kubernetes issue 44887: no fencing [LEAD-1]", anomaly="K1")
def one_leader_at_any_time(plane: ControlPlane) -> Iterator[str]:
    """No two processes of a component lead at once."""
    for rivals in _rivals(plane):
        ends = ", ".join(f"{each.name} until {each.until}" for each in rivals)
        yield f"{_names(rivals)} both lead at {plane.clock}: {ends}"


def _record(event: ApiEvent) -> tuple[LeaseSpec, LeaseSpec] | None:
    """The leader's Lease before and after a write, None when it is none."""
    leads = event.kind == Lease.kind and event.key.startswith(f"{LEADER_LEASES}/")
    if not leads or event.before is None or event.verb == "deleted":
        return None
    return event.before.spec, event.obj.spec


@transition(
    "kube",
    source="client-go leaderelection: leaseTransitions [LEAD-2]",
    sees=(ApiEvent,),
    of=(Lease.kind,),
)
def lease_transitions_count_the_holders(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A Lease counts one transition whenever another holder gets it, and none else.

    Only who has seen the holder before him can count on: two who take it over from one holder
    would count alike.
    """
    for event in observed:
        records = _record(event)
        if records is None:
            continue
        was, now = records
        is_taken = now.holder_identity not in ("", was.holder_identity)
        if now.lease_transitions != was.lease_transitions + is_taken:
            yield (
                f"Lease {event.key} went from {was.holder_identity or 'nobody'} to "
                f"{now.holder_identity or 'nobody'}, its transitions from "
                f"{was.lease_transitions} to {now.lease_transitions}"
            )


@frozen
class Deposed:
    """The processes that have the leases, by component, and what others wrote meanwhile.

    ``writes``: how many writes of a process whose lease another one had.
    """

    holders: FrozenMap[str, str] = FrozenMap()
    writes: int = 0


@history(
    "kube",
    source="kubernetes/client-go issue 448: no fencing [LEAD-3]",
    start=Deposed(),
    anomaly="K1",
    sees=(ApiEvent,),
)
def only_who_has_the_lease_writes(
    deposed: Deposed, seen: ApiEvent
) -> Generator[str, None, Deposed]:
    """A process writes nothing after another one has taken its lease."""
    if seen.kind == Lease.kind:
        if not seen.key.startswith(f"{LEADER_LEASES}/"):
            return deposed
        component = seen.key.removeprefix(f"{LEADER_LEASES}/")
        holder = seen.obj.spec.holder_identity.rpartition("_")[0]
        return Deposed(deposed.holders.set(component, holder), deposed.writes)
    holder = deposed.holders.get(component_of(ProcessName(seen.by)), "")
    if holder in ("", seen.by):
        return deposed
    deposed = Deposed(deposed.holders, deposed.writes + 1)
    yield f"{seen.sentence()}, but {holder} has the lease: write {deposed.writes} of this kind"
    return deposed


ROUNDS = 5
"""Rounds of ten seconds: a lease that nobody renews is free after 15 seconds and the next try."""


@eventually("kube", source="client-go leaderelection [LEAD-4]", within=ROUNDS)
def each_component_has_a_leader(plane: ControlPlane) -> Generator[str, None, tuple[str, ...]]:
    """Of each controller that has several processes one comes to lead, and stays the leader."""
    found = leaders(plane)
    led = {each.component for each in found}
    for component in sorted({each.component for each in candidates(plane)} - led):
        yield f"nobody leads of {component}"
    return tuple(each.identity for each in found)


@sometimes("kube", source="client-go leaderelection: a lease expires", needs=elects)
def a_lease_was_taken_over(plane: ControlPlane) -> bool:
    """A process leads that is not the first to do so."""
    return any(each.record.lease_transitions for each in leaders(plane))


def _answers_may_be_slow(plane: ControlPlane) -> bool:
    return elects(plane) and not plane.faults.is_spent("slow answer")


@sometimes("kube", source="kubernetes/kubernetes issue 44887", needs=_answers_may_be_slow)
def a_renewal_waits_for_its_answer(plane: ControlPlane) -> bool:
    """A leader has renewed its lease and does not know."""
    return any(
        each.key == ELECTION and each.answer is not None and each.answer.ok
        for leader in leaders(plane)
        for each in plane.processes[leader.name].running.values()
    )


def _followers(plane: ControlPlane) -> Iterator[tuple[Candidacy, Candidacy]]:
    """Each leader with each process that waits to take its lease."""
    for leader in leaders(plane):
        for each in candidates(plane):
            holder = each.record.holder_identity
            if not each.leads and holder == leader.identity:
                yield leader, each


@sometimes("kube", source="kubernetes/kubernetes issue 44887", needs=_answers_may_be_slow)
def a_renewal_is_seen_before_its_answer(plane: ControlPlane) -> bool:
    """Another process counts from a renewal of which the leader does not know."""
    return any(other.resource_version > lead.resource_version for lead, other in _followers(plane))


@sometimes("kube", source="kubernetes/kubernetes issue 44887", needs=_answers_may_be_slow)
def a_leader_outlasts_its_lease(plane: ControlPlane) -> bool:
    """Another process will take the lease before the leader has to give up."""
    return any(
        other.record == lead.record and other.observed + LEASE_DURATION < (lead.until or 0)
        for lead, other in _followers(plane)
    )


def _deadlines_may_be_missed(plane: ControlPlane) -> bool:
    return elects(plane) and not plane.faults.is_spent(MISS_DEADLINE)


def _with_work(plane: ControlPlane) -> list[Candidacy]:
    """The leaders that have several keys in their queue."""
    return [each for each in leaders(plane) if len(plane.processes[each.name].queue) > 1]


@sometimes("kube", source="kubernetes/kubernetes issue 65257", needs=_deadlines_may_be_missed)
def a_leader_has_work_waiting(plane: ControlPlane) -> bool:
    """It has its lease, and has not begun."""
    return any(not plane.processes[each.name].running for each in _with_work(plane))


@sometimes("kube", source="kubernetes/kubernetes issue 65257", needs=_deadlines_may_be_missed)
def a_leader_with_work_stops_renewing(plane: ControlPlane) -> bool:
    """It will still have that work when its lease is over."""
    return any(each.again == each.until for each in _with_work(plane))


@sometimes("kube", source="kubernetes/kubernetes issue 65257", needs=_deadlines_may_be_missed)
def two_leaders_have_work(plane: ControlPlane) -> bool:
    """Both are about to do the same."""
    return any(set(rivals) <= set(_with_work(plane)) for rivals in _rivals(plane))
