"""Alarms, and what a store refuses while one is raised (etcd ``api/v3alarm``, ``quota.go``)."""

from __future__ import annotations

from wavetank.model.etcd.errors import CORRUPT_CLUSTER, NO_SPACE
from wavetank.model.etcd.lease_requests import LeaseGrant, LeaseRevoke
from wavetank.model.etcd.maintenance_requests import CORRUPT, NOSPACE, Alarm, AlarmReply, Alarms
from wavetank.model.etcd.requests import Compact, DeleteRange, Operation, Put, Range, Request, Txn
from wavetank.model.sorts import Revision

KEY_OVERHEAD, LEASE_OVERHEAD = 256, 64
"""Bytes that a key is taken to need beside its name and value, and that a lease is."""


def after_alarm(raised: Alarms, request: Alarm) -> tuple[Alarms, Alarms]:
    """The alarms after the request, and those that its answer tells."""
    if request.action == "get":
        return raised, tuple([each for each in raised if request.kind in ("", each[1])])
    one = (request.member, request.kind)
    if request.action == "activate":
        return (tuple(sorted({*raised, one})), (one,)) if request.kind else (raised, ())
    return tuple([each for each in raised if each != one]), (one,) if one in raised else ()


def alarm_reply(revision: Revision, told: Alarms) -> AlarmReply:
    """The answer of a store at this revision."""
    return AlarmReply(revision, told)


def cost(request: Request) -> int:
    """Bytes that a request is charged against the quota; a transaction for its dearer branch."""
    match request:
        case Put():
            return KEY_OVERHEAD + len(request.key.encode()) + len(str(request.value).encode())
        case Txn():
            return max(cost_of_branch(request.success), cost_of_branch(request.failure))
        case LeaseGrant():
            return LEASE_OVERHEAD
    return 0


def cost_of_branch(operations: tuple[Operation, ...]) -> int:
    """That of all its operations, nested transactions too."""
    return sum(map(cost, operations))


def why_alarmed(raised: Alarms, request: Request) -> str:
    """Why the request is refused under these alarms, whosever they are; "" when it is not."""
    kinds = [kind for _, kind in raised]
    if CORRUPT in kinds and _may_write(request):
        return CORRUPT_CLUSTER
    return NO_SPACE if NOSPACE in kinds and cost(request) else ""


def _may_write(request: Request) -> bool:
    if isinstance(request, Txn):
        return not all(isinstance(each, Range) for each in (*request.success, *request.failure))
    return isinstance(request, Put | DeleteRange | Compact | LeaseGrant | LeaseRevoke)
