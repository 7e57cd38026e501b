"""How a group of Raft members is set up, and the bounds of a run.

Rules of this file: small plain values that a trace file can hold. Everything that is bounded is
bounded here, and printed with every verdict.
"""

from __future__ import annotations

from typing import Any

from attrs import Attribute, field, frozen
from attrs.validators import deep_iterable, ge, le, optional

from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.node import NodeConfig, ReadOnly
from wavetank.model.sorts import MemberId, Ticks


def _above_the_heartbeat(config: RaftConfig, attribute: Attribute[int], value: int) -> None:
    """A member that times out before a heartbeat can come unseats every leader (``validate``)."""
    if value <= config.heartbeat_timeout:
        raise ValueError(
            f"{attribute.name} must be greater than the heartbeat's {config.heartbeat_timeout} "
            f"tick, as etcd asks for too: {value}"
        )


def _one_after_another(config: object, attribute: Attribute[Any], value: int | None) -> None:
    """While a tick passes everywhere, somebody's clock has ticked and somebody's has not."""
    if value is not None and value < 1:
        raise ValueError(
            f"{attribute.name} must be at least 1, for clocks tick one after another: {value}"
        )


def _room_for_two(config: object, attribute: Attribute[int], value: int) -> None:
    """On a link with room for one message a heartbeat always takes the place of the entries."""
    if value < 2:
        raise ValueError(
            f"{attribute.name} must be at least 2, or heartbeats leave no room for entries: {value}"
        )


@frozen
class RaftConfig:
    """How a group is set up, and the bounds of a run. Times are in ticks, sizes in bytes.

    ``members``: voters at the start, 1 to 7, with ids from 1; ``learners`` of them with the next
    ids, then ``spares``: servers that run, know how the group began, and may be made members.

    ``terms``, ``proposals``, ``reads`` (retries included), ``changes`` of the membership,
    ``transfers`` of the leadership, ``snapshots`` and ``forgets`` (ForgetLeader): how many of each
    a run may use.

    ``entries_max``: entries that one MsgApp carries at most; with one, the smallest that etcd
    allows too, every entry can be lost on its own. ``max_inflight``, ``max_uncommitted_size``,
    ``pre_vote``, ``check_quorum``, ``read_only``, ``step_down_on_removal``,
    ``async_storage_writes``: as in :class:`model.raft.node.NodeConfig`. ``clock_skew``: by how many
    ticks any two clocks may be apart, at least one; None: any. ``faults``: the budget of each
    fault by name; a name that is absent has none. ``election_timeout``: ticks, as in
    :class:`model.raft.node.NodeConfig`, above the heartbeat's. ``link_capacity``: messages that a
    link holds at most, at least two; what comes on top is lost. ``minority_stays_down``: when the
    faults end, a minority that has crashed is not started again, where members are fixed.
    ``joint_demotions``: a voter may also be made a learner by way of a joint configuration.
    ``max_size_per_msg``: bytes of the entries of one MsgApp, None for any number.
    ``heartbeat_timeout``, ``max_inflight_bytes``, ``max_committed_size_per_ready``,
    ``disable_proposal_forwarding``: as in :class:`model.raft.node.NodeConfig`.
    ``value_sizes``: bytes of the proposed values, by turns; none: as long as their names.
    ``snapshot_catch_up_entries``: so many entries that a snapshot has stay in the log, for slow
    followers (etcdserver ``SnapshotCatchUpEntries``). ``late_reports``: the transport's report of a
    snapshot may come at any time, also after the follower's own answer or the next snapshot.
    ``stories``: long ways to rare states are single actions too (``stories.py``).
    """

    members: int = field(default=3, validator=[ge(1), le(7)])
    learners: int = field(default=0, validator=[ge(0), le(3)])
    spares: int = field(default=1, validator=[ge(0), le(3)])
    terms: int = 4
    proposals: int = 3
    reads: int = 2
    changes: int = 2
    transfers: int = 1
    snapshots: int = 2
    forgets: int = 0
    pre_vote: bool = False
    check_quorum: bool = False
    election_timeout: int = field(default=3, validator=_above_the_heartbeat)
    entries_max: int = field(default=1, validator=ge(1))
    max_inflight: int = field(default=256, validator=ge(1))
    max_uncommitted_size: int | None = None
    read_only: ReadOnly = ReadOnly.SAFE
    step_down_on_removal: bool = True
    async_storage_writes: bool = False
    clock_skew: int | None = field(default=None, validator=_one_after_another)
    link_capacity: int = field(default=8, validator=_room_for_two)
    faults: FrozenMap[str, int] = FrozenMap(
        {"crash": 2, "cut": 2, "drop": 3, "duplicate": 1, "reorder": 3}
    )
    minority_stays_down: bool = False
    joint_demotions: bool = False
    max_size_per_msg: int | None = None
    heartbeat_timeout: int = field(default=1, validator=ge(1))
    max_inflight_bytes: int | None = field(default=None, validator=optional(ge(1)))
    max_committed_size_per_ready: int | None = field(default=None, validator=optional(ge(1)))
    disable_proposal_forwarding: bool = False
    value_sizes: tuple[int, ...] = field(default=(), validator=deep_iterable([ge(1), le(2**16)]))
    snapshot_catch_up_entries: int = field(default=0, validator=ge(0))
    late_reports: bool = False
    stories: bool = False

    def ids(self) -> tuple[MemberId, ...]:
        """Every server, also those that are no members yet."""
        return tuple(map(MemberId, range(1, self.members + self.learners + self.spares + 1)))

    def founders(self) -> Configuration:
        """The configuration that the group begins with; every server knows it."""
        ids = self.ids()
        voters = ids[: self.members]
        learners = ids[self.members : self.members + self.learners]
        return Configuration(voters, (), learners)

    def node_config(self) -> NodeConfig:
        """What each node is started with."""
        return NodeConfig(
            election_timeout=Ticks(self.election_timeout),
            timeout_spread=len(self.ids()),
            entries_max=self.entries_max,
            max_size_per_msg=self.max_size_per_msg,
            max_inflight=self.max_inflight,
            max_uncommitted_size=self.max_uncommitted_size,
            heartbeat_timeout=Ticks(self.heartbeat_timeout),
            max_inflight_bytes=self.max_inflight_bytes,
            max_committed_size_per_ready=self.max_committed_size_per_ready,
            disable_proposal_forwarding=self.disable_proposal_forwarding,
            pre_vote=self.pre_vote,
            check_quorum=self.check_quorum,
            read_only=self.read_only,
            step_down_on_removal=self.step_down_on_removal,
            async_storage_writes=self.async_storage_writes,
        )


REPLICATION_ONLY = RaftConfig(spares=0, reads=0, changes=0, transfers=0, snapshots=0)
"""Elections and replication among fixed members: what the deepest histories need."""
