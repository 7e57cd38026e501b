"""R31: a member stands for election although it has not applied a committed change."""

from wavetank.defects.defect import Defect, Replacement
from wavetank.model.evolve import evolve
from wavetank.model.raft.group.config import REPLICATION_ONLY
from wavetank.model.raft.node import Node


def has_unapplied_conf_changes(node: Node) -> bool:
    """Nobody looks."""
    return False


DEFECT = Defect(
    id="R31",
    name="campaign-with-unapplied-changes",
    title="A member that is two changes behind is elected by a majority of its old configuration, "
    "beside a leader of the new one.",
    source="etcd-io/raft issues 234 and 456",
    layer="raft",
    config=evolve(REPLICATION_ONLY, spares=2, changes=2, proposals=0, terms=2, entries_max=8),
    breaks=(
        "election_safety",
        "one_leader_a_term",
        "leader_completeness",
        "elected_by_a_quorum_of_voters",
    ),
    faults="a member that is slow to apply",
    replaces=(
        Replacement(
            "wavetank.model.raft.election", "has_unapplied_conf_changes", has_unapplied_conf_changes
        ),
    ),
)
