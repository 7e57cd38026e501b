"""R31: a member campaigns in a configuration that it knows has been replaced.

The group {1,2,3} adds 4, then 5. Member 2 has applied both changes and wins a term with 4 and 5.
Member 3 has applied neither and wins the same term with 1. etcd's library has the guard against
this; its specification did not.
"""

from attrs import evolve

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.raft.group.config import REPLICATION_ONLY_CONFIG
from wavetank.model.raft.node import Node


def has_unapplied_conf_changes(node: Node) -> bool:
    """Bug: never check for unapplied configuration changes."""
    return False


DEFECT = Defect(
    id="R31",
    name="campaign-with-unapplied-changes",
    title="A member starts an election although it has not applied a committed membership change.",
    source="etcd-io/raft issues 234 and 456, pull request 469",
    model="raft",
    config=evolve(REPLICATION_ONLY_CONFIG, members=1, spares=2, changes=2, proposals=0),
    breaks=(
        "election_safety",
        "raft_eligible_voter_campaigns_on_timeout",
        "raft_one_leader_per_term",
        "raft_leader_elected_by_voter_quorum",
        "leader_completeness",
        "raft_applied_entries_survive_in_every_quorum",
        "raft_up_to_date_log_has_all_committed_entries",
    ),
    faults="none (a member that applies slowly or restarts)",
    replaces=(
        Replacement(
            "wavetank.model.raft.election", "has_unapplied_conf_changes", has_unapplied_conf_changes
        ),
    ),
)
