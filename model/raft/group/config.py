"""Configuration of a Raft group and the bounds of a run.

All fields are small, plain values that a trace file can store. Every bound is defined here and
printed with every verdict.
"""

from __future__ import annotations

from typing import Any

from attrs import Attribute, field
from attrs.validators import deep_iterable, ge, le, optional

from wavetank.model.faults import limits_by_budget_name
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.node import NodeConfig, ReadOnlyOption
from wavetank.model.semantic_types import MemberId, Ticks
from wavetank.model.stated_fields import records_stated
from wavetank.model.values import frozen


def _validate_election_timeout(config: RaftConfig, attribute: Attribute[int], value: int) -> None:
    """Require an election timeout above the heartbeat timeout, as etcd's ``validate`` does.

    Otherwise members time out before a heartbeat can arrive and depose every leader.
    """
    if value <= config.heartbeat_timeout:
        raise ValueError(
            f"{attribute.name} must be greater than the heartbeat timeout "
            f"({config.heartbeat_timeout} tick), as in etcd; found {value}"
        )


def _validate_clock_skew(config: object, attribute: Attribute[Any], value: int | None) -> None:
    """Require a clock skew of at least 1, because clocks tick one at a time."""
    if value is not None and value < 1:
        raise ValueError(
            f"{attribute.name} must be at least 1, because clocks tick one at a time; found {value}"
        )


def _validate_link_capacity(config: object, attribute: Attribute[int], value: int) -> None:
    """Require a link capacity of at least 2; with 1, heartbeats always displace the entries."""
    if value < 2:
        raise ValueError(
            f"{attribute.name} must be at least 2, or heartbeats would displace all entries; "
            f"found {value}"
        )


@records_stated("members")
@frozen
class RaftConfig:
    """Configuration of a Raft group and the bounds of a run. Times are in ticks, sizes in bytes.

    - ``members``: number of initial voters, 1 to 7, with ids from 1.
    - ``learners``: number of initial learners, which take the next ids.
    - ``spares``: number of running servers that know the initial configuration and can be added as
      members. They take the last ids.
    - ``terms``, ``proposals``, ``reads`` (including retries), ``changes`` (of membership),
      ``transfers`` (of leadership), ``snapshots``, ``forgets`` (ForgetLeader): the maximum of each
      per run.
    - ``election_timeout``: as in :class:`model.raft.node.NodeConfig`; must be greater than
      ``heartbeat_timeout``.
    - ``entries_max``: maximum entries per MsgApp. With 1, which is also etcd's minimum, each entry
      can be lost individually.
    - ``max_size_per_msg``: maximum size of the entries in one MsgApp; None for no limit.
    - ``max_inflight``, ``max_inflight_bytes``, ``max_uncommitted_size``,
      ``max_committed_size_per_ready``, ``pre_vote``, ``check_quorum``, ``read_only``,
      ``step_down_on_removal``, ``async_storage_writes``, ``heartbeat_timeout``,
      ``disable_proposal_forwarding``: as in :class:`model.raft.node.NodeConfig`.
    - ``clock_skew``: maximum difference between any two clocks, at least 1; None for no limit.
    - ``link_capacity``: maximum messages queued on a link, at least 2. Further messages are lost.
    - ``faults``: maximum count of each fault, by name. A fault that is not listed is disabled.
    - ``minority_stays_down``: if membership is fixed, a crashed minority is not restarted when the
      faults stop.
    - ``joint_demotions``: a voter can also be demoted to learner through a joint configuration.
    - ``value_sizes``: sizes of the proposed values, used in rotation. If empty, a value is as long
      as its name.
    - ``snapshot_catch_up_entries``: number of entries that stay in the log after a snapshot covers
      them, for slow followers (etcdserver ``SnapshotCatchUpEntries``).
    - ``late_reports``: the transport may report a snapshot's status at any time, even after the
      follower's own response or the next snapshot.
    - ``stories``: enables the compound actions that reach rare states (``compound_actions.py``).
    """

    stated_defaults: tuple[str, ...] = field(
        default=(), kw_only=True, eq=False, repr=False, metadata={"digest": False}
    )
    members: int = field(default=3, validator=[ge(1), le(7)])
    learners: int = field(default=0, validator=[ge(0), le(3)])
    spares: int = field(default=1, validator=[ge(0), le(9)])
    terms: int = 4
    proposals: int = 3
    reads: int = 2
    changes: int = 2
    transfers: int = 1
    snapshots: int = 2
    forgets: int = 0
    pre_vote: bool = False
    check_quorum: bool = False
    election_timeout: int = field(default=3, validator=_validate_election_timeout)
    entries_max: int = field(default=1, validator=ge(1))
    max_inflight: int = field(default=256, validator=ge(1))
    max_uncommitted_size: int | None = None
    read_only: ReadOnlyOption = ReadOnlyOption.SAFE
    step_down_on_removal: bool = True
    async_storage_writes: bool = False
    clock_skew: int | None = field(default=None, validator=_validate_clock_skew)
    link_capacity: int = field(default=8, validator=_validate_link_capacity)
    faults: FrozenMap[str, int] = field(
        default=FrozenMap({"crash": 2, "cut": 2, "drop": 3, "duplicate": 1, "reorder": 3}),
        converter=limits_by_budget_name,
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
        """Return the ids of all servers, including those that are not members yet."""
        return tuple(map(MemberId, range(1, self.members + self.learners + self.spares + 1)))

    def founders(self) -> Configuration:
        """Return the group's initial configuration, which every server knows."""
        ids = self.ids()
        voters = ids[: self.members]
        learners = ids[self.members : self.members + self.learners]
        return Configuration(voters, (), learners)

    def node_config(self) -> NodeConfig:
        """Return the configuration that each node starts with."""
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


REPLICATION_ONLY_CONFIG = RaftConfig(spares=0, reads=0, changes=0, transfers=0, snapshots=0)
"""Only elections and replication, with fixed membership: for searching the longest histories."""
