"""R24: a leader counts entries that it has sent as if they were acknowledged."""

from collections.abc import Mapping

from wavetank.defects.defect import Defect, Replacement
from wavetank.model.raft.group.group import REPLICATION_ONLY
from wavetank.model.raft.progress import Progress


def acknowledged(progress: Mapping[int, Progress]) -> dict[int, int]:
    """Bug: return the last index sent to each member, instead of its match index."""
    return {peer: each.next - 1 for peer, each in progress.items()}


DEFECT = Defect(
    id="R24",
    name="optimistic-match",
    title="A leader counts entries that it has only sent (nextIndex) towards commit, instead of "
    "acknowledged ones (matchIndex).",
    source="variant; etcd-io/raft tracker/progress.go",
    layer="raft",
    config=REPLICATION_ONLY,
    breaks=(
        "committed_is_durable_on_a_quorum",
        "every_quorum_has_what_is_applied",
        "more_up_to_date_is_correct",
        "leader_completeness",
        "commit_within_the_log",
    ),
    replaces=(Replacement("wavetank.model.raft.commit", "acknowledged", acknowledged),),
)
