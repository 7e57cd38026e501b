"""W3: a leader that removes itself from two voters leaves the other leaderless forever.

The leader applies its removal first and steps down, with one more log entry than the other member.
The other member does not know that the change is committed, so it needs the vote of the removed
leader, which rejects it because its log is shorter. No crash is needed. True of etcd today:
etcd-io/raft warns against two-member groups (``doc.go``) for the case that a member dies.
"""

from attrs import evolve

from wavetank.core.defects.defect import Anomaly
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.config import REPLICATION_ONLY_CONFIG

DEFECT = Anomaly(
    id="W3",
    name="leader-leaves-two",
    title="A leader removes itself from a two-voter cluster, and the remaining member can never "
    "elect a leader.",
    source="etcd-io/raft doc.go, on groups of two; StepDownOnRemoval",
    model="raft",
    config=evolve(
        REPLICATION_ONLY_CONFIG,
        members=1,
        spares=1,
        proposals=1,
        changes=4,
        faults=FrozenMap({"drop": 4}),
    ),
    breaks=("raft_elects_leader_after_leader_removes_itself",),
    holds=("raft_leader_is_eventually_elected", "election_safety", "leader_completeness"),
    faults="lost messages",
)
