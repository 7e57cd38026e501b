"""R2: a member sends its vote before persisting it, crashes, and votes again."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.ready import LEADER_MESSAGE_TYPES


def waits_for_sync(message: Message) -> bool:
    """Bug: send vote responses without waiting for the sync."""
    return message.type not in (*LEADER_MESSAGE_TYPES, MessageType.VOTE_RESP)


DEFECT = Defect(
    id="R2",
    name="vote-before-sync",
    title="A member grants a vote before persisting it, so it can vote twice in one term after a "
    "crash.",
    source="Raft paper, section 5.1 and figure 2 (persistent state)",
    model="raft",
    breaks=(
        "election_safety",
        "raft_one_vote_per_term",
        "raft_one_leader_per_term",
        "raft_syncs_before_acking_or_voting",
    ),
    faults="a crash that loses unsynced writes",
    replaces=(Replacement("wavetank.model.raft.ready", "waits_for_sync", waits_for_sync),),
)
