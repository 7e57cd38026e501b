"""Rule table of the ``raft`` model. Each action is defined in the module for its subject."""

from __future__ import annotations

from wavetank.model.interface import Row, Rule
from wavetank.model.raft.group.administration import (
    CHANGE_MEMBER_RULE,
    FORGET_LEADER_RULE,
    LEAVE_JOINT_RULE,
    REPLACE_MEMBER_RULE,
    TRANSFER_LEADERSHIP_RULE,
)
from wavetank.model.raft.group.administration import ChangeMember as ChangeMember
from wavetank.model.raft.group.administration import ForgetLeader as ForgetLeader
from wavetank.model.raft.group.administration import LeaveJoint as LeaveJoint
from wavetank.model.raft.group.administration import ReplaceMember as ReplaceMember
from wavetank.model.raft.group.administration import TransferLeadership as TransferLeadership
from wavetank.model.raft.group.clocks import ELECTION_TIMEOUT_RULE, PASS_TIME_SCHEDULE, TICK_RULE
from wavetank.model.raft.group.clocks import PassTime as PassTime
from wavetank.model.raft.group.clocks import Tick as Tick
from wavetank.model.raft.group.clocks import TimeOut as TimeOut
from wavetank.model.raft.group.crashes import CRASH_RULE, RESTART_RULE, TORN_WRITE_RULE
from wavetank.model.raft.group.crashes import Crash as Crash
from wavetank.model.raft.group.crashes import Restart as Restart
from wavetank.model.raft.group.crashes import Tear as Tear
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.links import (
    BREAK_LINK_RULE,
    CUT_LINK_RULE,
    DELIVER_RULE,
    DROP_RULE,
    DUPLICATE_RULE,
    HEAL_RULE,
    ISOLATE_RULE,
    REORDER_RULE,
)
from wavetank.model.raft.group.links import BreakLink as BreakLink
from wavetank.model.raft.group.links import Cut as Cut
from wavetank.model.raft.group.links import Deliver as Deliver
from wavetank.model.raft.group.links import Drop as Drop
from wavetank.model.raft.group.links import Duplicate as Duplicate
from wavetank.model.raft.group.links import Heal as Heal
from wavetank.model.raft.group.links import Isolate as Isolate
from wavetank.model.raft.group.links import Reorder as Reorder
from wavetank.model.raft.group.requests import PROPOSE_RULE, READ_INDEX_RULE, RETRY_READ_RULE
from wavetank.model.raft.group.requests import Propose as Propose
from wavetank.model.raft.group.requests import ReadIndex as ReadIndex
from wavetank.model.raft.group.requests import RetryRead as RetryRead
from wavetank.model.raft.group.storage_actions import (
    APPLY_COMMITTED_SCHEDULE,
    APPLY_ENTRY_RULE,
    COMPACT_LOG_RULE,
    STORAGE_RESPONSES_RULE,
    SYNC_DISK_RULE,
)
from wavetank.model.raft.group.storage_actions import Apply as Apply
from wavetank.model.raft.group.storage_actions import ApplyEntry as ApplyEntry
from wavetank.model.raft.group.storage_actions import Compact as Compact
from wavetank.model.raft.group.storage_actions import HearDisk as HearDisk
from wavetank.model.raft.group.storage_actions import Sync as Sync
from wavetank.model.raft.group.transport import REPORT_SNAPSHOT_RULE, REPORT_UNREACHABLE_RULE
from wavetank.model.raft.group.transport import ReportSnapshot as ReportSnapshot
from wavetank.model.raft.group.transport import ReportUnreachable as ReportUnreachable

_MEMBER_LOCAL_RULES: tuple[Row[RaftGroup], ...] = (
    ELECTION_TIMEOUT_RULE,
    SYNC_DISK_RULE,
    STORAGE_RESPONSES_RULE,
    APPLY_COMMITTED_SCHEDULE,
    APPLY_ENTRY_RULE,
    TICK_RULE,
    PASS_TIME_SCHEDULE,
)

_FAULT_RULES: tuple[Rule[RaftGroup], ...] = (
    CRASH_RULE,
    TORN_WRITE_RULE,
    DROP_RULE,
    DUPLICATE_RULE,
    REORDER_RULE,
    CUT_LINK_RULE,
    ISOLATE_RULE,
    BREAK_LINK_RULE,
)

_SNAPSHOT_RULES: tuple[Rule[RaftGroup], ...] = (
    COMPACT_LOG_RULE,
    REPORT_UNREACHABLE_RULE,
    REPORT_SNAPSHOT_RULE,
)

CONSENSUS_RULES: tuple[Row[RaftGroup], ...] = (
    *_MEMBER_LOCAL_RULES,
    DELIVER_RULE,
    RESTART_RULE,
    HEAL_RULE,
    *_FAULT_RULES,
)
"""The rules shared by all models built on Raft, which add their own requests."""

RAFT_RULES: tuple[Row[RaftGroup], ...] = (
    *_MEMBER_LOCAL_RULES,
    PROPOSE_RULE,
    READ_INDEX_RULE,
    RETRY_READ_RULE,
    DELIVER_RULE,
    RESTART_RULE,
    CHANGE_MEMBER_RULE,
    REPLACE_MEMBER_RULE,
    LEAVE_JOINT_RULE,
    TRANSFER_LEADERSHIP_RULE,
    FORGET_LEADER_RULE,
    *_SNAPSHOT_RULES,
    HEAL_RULE,
    *_FAULT_RULES,
)
"""All rules of the ``raft`` model: normal operation first, then faults."""
