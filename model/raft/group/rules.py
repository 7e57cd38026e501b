"""Rule table of the ``raft`` model. Each action is defined in the module for its subject."""

from __future__ import annotations

from wavetank.model.interface import Row, Rule
from wavetank.model.raft.group.administration import (
    CHANGE_MEMBER,
    FORGET_LEADER,
    LEAVE_JOINT,
    REPLACE_MEMBER,
    TRANSFER_LEADERSHIP,
)
from wavetank.model.raft.group.administration import ChangeMember as ChangeMember
from wavetank.model.raft.group.administration import ForgetLeader as ForgetLeader
from wavetank.model.raft.group.administration import LeaveJoint as LeaveJoint
from wavetank.model.raft.group.administration import ReplaceMember as ReplaceMember
from wavetank.model.raft.group.administration import TransferLeadership as TransferLeadership
from wavetank.model.raft.group.clocks import PASS_TIME, TICK, TIME_OUT
from wavetank.model.raft.group.clocks import PassTime as PassTime
from wavetank.model.raft.group.clocks import Tick as Tick
from wavetank.model.raft.group.clocks import TimeOut as TimeOut
from wavetank.model.raft.group.crashes import CRASH, RESTART, TEAR
from wavetank.model.raft.group.crashes import Crash as Crash
from wavetank.model.raft.group.crashes import Restart as Restart
from wavetank.model.raft.group.crashes import Tear as Tear
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.links import (
    BREAK_LINK,
    CUT,
    DELIVER,
    DROP,
    DUPLICATE,
    HEAL,
    ISOLATE,
    REORDER,
)
from wavetank.model.raft.group.links import BreakLink as BreakLink
from wavetank.model.raft.group.links import Cut as Cut
from wavetank.model.raft.group.links import Deliver as Deliver
from wavetank.model.raft.group.links import Drop as Drop
from wavetank.model.raft.group.links import Duplicate as Duplicate
from wavetank.model.raft.group.links import Heal as Heal
from wavetank.model.raft.group.links import Isolate as Isolate
from wavetank.model.raft.group.links import Reorder as Reorder
from wavetank.model.raft.group.requests import PROPOSE, READ_INDEX, RETRY_READ
from wavetank.model.raft.group.requests import Propose as Propose
from wavetank.model.raft.group.requests import ReadIndex as ReadIndex
from wavetank.model.raft.group.requests import RetryRead as RetryRead
from wavetank.model.raft.group.storage_actions import APPLY, APPLY_ENTRY, COMPACT, HEAR_DISK, SYNC
from wavetank.model.raft.group.storage_actions import Apply as Apply
from wavetank.model.raft.group.storage_actions import ApplyEntry as ApplyEntry
from wavetank.model.raft.group.storage_actions import Compact as Compact
from wavetank.model.raft.group.storage_actions import HearDisk as HearDisk
from wavetank.model.raft.group.storage_actions import Sync as Sync
from wavetank.model.raft.group.transport import REPORT_SNAPSHOT, REPORT_UNREACHABLE
from wavetank.model.raft.group.transport import ReportSnapshot as ReportSnapshot
from wavetank.model.raft.group.transport import ReportUnreachable as ReportUnreachable

_BY_ITSELF: tuple[Row[RaftGroup], ...] = (
    TIME_OUT,
    SYNC,
    HEAR_DISK,
    APPLY,
    APPLY_ENTRY,
    TICK,
    PASS_TIME,
)

_FAULTS: tuple[Rule[RaftGroup], ...] = (
    CRASH,
    TEAR,
    DROP,
    DUPLICATE,
    REORDER,
    CUT,
    ISOLATE,
    BREAK_LINK,
)

_OF_SNAPSHOTS: tuple[Rule[RaftGroup], ...] = (COMPACT, REPORT_UNREACHABLE, REPORT_SNAPSHOT)

CONSENSUS_RULES: tuple[Row[RaftGroup], ...] = (*_BY_ITSELF, DELIVER, RESTART, HEAL, *_FAULTS)
"""The rules shared by all models built on Raft, which add their own requests."""

RULES: tuple[Row[RaftGroup], ...] = (
    *_BY_ITSELF,
    PROPOSE,
    READ_INDEX,
    RETRY_READ,
    DELIVER,
    RESTART,
    CHANGE_MEMBER,
    REPLACE_MEMBER,
    LEAVE_JOINT,
    TRANSFER_LEADERSHIP,
    FORGET_LEADER,
    *_OF_SNAPSHOTS,
    HEAL,
    *_FAULTS,
)
"""All rules of the ``raft`` model: normal operation first, then faults."""
