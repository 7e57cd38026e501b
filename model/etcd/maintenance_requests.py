"""What operators ask of a server, and what it answers (``rpc.proto``, service Maintenance)."""

from __future__ import annotations

from attrs import frozen

from wavetank.model.etcd.member_requests import MemberList
from wavetank.model.sorts import Ascending, Index, MemberId, Revision, Term

NOSPACE, CORRUPT = "NOSPACE", "CORRUPT"
"""The kinds of alarm."""

Alarms = Ascending[tuple[MemberId, str]]
"""Alarms that are raised: for which member, and of which kind."""


@frozen
class Alarm:
    """``action``: ``get``, ``activate`` or ``deactivate`` an alarm of a ``kind`` for a ``member``.

    ``get`` tells those of all members; without a kind, of all kinds.
    """

    action: str = "get"
    kind: str = ""
    member: MemberId = MemberId(0)

    def sentence(self) -> str:
        """``activate alarm NOSPACE of member 1``."""
        if self.action == "get":
            return f"list the alarms {self.kind}".rstrip()
        return f"{self.action} alarm {self.kind} of member {self.member}"


@frozen
class HashKV:
    """The hash of all that the server stores up to ``revision``; 0 for up to now."""

    revision: Revision = 0

    def sentence(self) -> str:
        """``hash the keys up to revision 5``."""
        return "hash the keys" + (f" up to revision {self.revision}" if self.revision else "")


@frozen
class Status:
    """How the server stands."""

    def sentence(self) -> str:
        """``tell the status``."""
        return "tell the status"


@frozen
class Defragment:
    """The server writes its database anew, without the room that compactions have freed."""

    def sentence(self) -> str:
        """``defragment``."""
        return "defragment"


@frozen
class MoveLeader:
    """The server, which must lead, lets the voter ``target`` lead."""

    target: MemberId

    def sentence(self) -> str:
        """``let member 2 lead``."""
        return f"let member {self.target} lead"


LocalRequest = HashKV | Status | Defragment | MoveLeader | MemberList
"""What the server that is asked does by itself, without the log."""


@frozen
class AlarmReply:
    """The ``alarms`` that were asked for, raised or ended; ``revision`` is the store's."""

    revision: Revision
    alarms: Alarms = ()


@frozen
class HashKVReply:
    """``hash``: of 32 bits. ``revision``: the store's. ``compact_revision``: -1 for none."""

    revision: Revision
    hash: int
    compact_revision: Revision


@frozen
class StatusReply:
    """How a server stands.

    ``revision``, ``alarms``: of its store. ``leader``: whom it takes for that; 0 for nobody.
    ``is_learner``: it has no vote. ``raft_term``: its term. ``raft_index``, ``raft_applied_index``:
    up to where its log is committed, and applied. ``db_size``, ``db_size_in_use``: bytes of its
    database, with and without what a defragmentation would free.
    """

    revision: Revision
    leader: MemberId
    is_learner: bool = False
    alarms: Alarms = ()
    raft_term: Term = Term(0)
    raft_index: Index = Index(0)
    raft_applied_index: Index = Index(0)
    db_size: int = 0
    db_size_in_use: int = 0


@frozen
class EmptyReply:
    """It is done. ``revision``: always 0, etcd tells none here."""

    revision: Revision = 0


MaintenanceReply = AlarmReply | HashKVReply | StatusReply | EmptyReply
"""The answer to an operator."""
