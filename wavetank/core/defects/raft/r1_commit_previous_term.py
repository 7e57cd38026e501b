"""R1: a leader commits entries of earlier terms by counting replicas (Raft paper, figure 8)."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.raft.log import Log


def may_commit_by_counting(log: Log, index: int, term: int) -> bool:
    """Bug: commit any entry that a quorum has, regardless of its term."""
    return True


DEFECT = Defect(
    id="R1",
    name="commit-previous-term",
    title="A leader commits an entry of an earlier term just because a majority has replicated it.",
    source="Raft paper, section 5.4.2 and figure 8",
    model="raft",
    breaks=(
        "leader_completeness",
        "state_machine_safety",
        "raft_running_member_keeps_committed_entries",
        "raft_up_to_date_log_has_all_committed_entries",
    ),
    faults="a crash",
    replaces=(
        Replacement("wavetank.model.raft.commit", "may_commit_by_counting", may_commit_by_counting),
    ),
)
