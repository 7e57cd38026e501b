"""Scripted etcd sequences that take seconds or need servers of their own."""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.etcd.atomic import DEFAULT_SERVER_ID
from wavetank.model.etcd.lease_requests import (
    LeaseGrant,
    LeaseKeepAlive,
    LeaseLeases,
    LeaseTimeToLive,
)
from wavetank.model.etcd.maintenance_requests import HashKV, MoveLeader, Status
from wavetank.model.etcd.member_requests import (
    MemberAdd,
    MemberList,
    MemberPromote,
    MemberRemove,
    Peer,
)
from wavetank.model.etcd.requests import DeleteRange, Put, Range
from wavetank.model.etcd.watch_stream import WatchCancel, WatchCreate
from wavetank.model.semantic_types import MemberId
from wavetank.selftest.conformance.etcd.edge_cases import EDGE_CASES
from wavetank.selftest.conformance.etcd.steps import FREE_URL, Step, SwitchToMember, Wait

_SECOND_MEMBER = MemberId(2)
_LARGE_VALUE = "x" * 800_000

SERVER_FLAGS = ("--experimental-watch-progress-notify-interval=1s",)
"""The flags with which the server for a scripted sequence is started."""

SCRIPTED_SEQUENCES: Mapping[str, tuple[Step, ...]] = {
    "lease expiry and keepalive; progress notifications on an idle watch": (
        WatchCreate("a", "c", prev_kv=True),
        LeaseGrant(4, 1),
        Put("b", "1", lease=1),
        Put("a", "1", lease=1),
        Wait(2),
        LeaseKeepAlive(1),
        WatchCreate("c", progress_notify=True),
        Wait(3),
        WatchCancel(1),
        Range("a", "c"),
        LeaseTimeToLive(1, keys=True),
        Wait(3),
        Range("a", "c"),
        LeaseKeepAlive(1),
        LeaseLeases(),
    ),
    "fragmented watch responses; oversized requests": (
        *(Put(key, _LARGE_VALUE) for key in "abcde"),
        WatchCreate("a", "f", prev_kv=True, fragment=True),
        WatchCreate("a", "d", prev_kv=True),
        DeleteRange("a", "f"),
        Put("a", 2 * _LARGE_VALUE),
    ),
    "a learner joins, is promoted, becomes leader and ends as the only member": (
        Put("a", "1"),
        MemberAdd(Peer(_SECOND_MEMBER, (FREE_URL,), is_learner=True)),
        MemberPromote(_SECOND_MEMBER),
        SwitchToMember(_SECOND_MEMBER),
        Wait(2),
        Status(),
        Range("a", serializable=True),
        *(Range("a"), Put("a", "2"), MemberList(), HashKV(), LeaseGrant(60, 1)),
        SwitchToMember(DEFAULT_SERVER_ID),
        MoveLeader(_SECOND_MEMBER),
        MemberPromote(_SECOND_MEMBER),
        Wait(1),
        SwitchToMember(_SECOND_MEMBER),
        *(
            Put("b", "1"),
            HashKV(),
            LeaseGrant(60, 1),
            LeaseKeepAlive(1),
            MoveLeader(_SECOND_MEMBER),
        ),
        SwitchToMember(DEFAULT_SERVER_ID),
        MoveLeader(_SECOND_MEMBER),
        Status(),
        SwitchToMember(_SECOND_MEMBER),
        Wait(4),
        MemberRemove(DEFAULT_SERVER_ID),
        *(
            MemberRemove(DEFAULT_SERVER_ID),
            MemberRemove(_SECOND_MEMBER),
            Put("a", "3"),
            Range("a", "c"),
        ),
    ),
    **EDGE_CASES,
}
"""The sequences, by a description of what each shows."""
