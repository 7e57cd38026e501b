"""R3: a follower acknowledges entries before persisting them."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.ready import LEADER_MESSAGE_TYPES


def waits_for_sync(message: Message) -> bool:
    """Bug: send append responses without waiting for the sync."""
    return message.type not in (*LEADER_MESSAGE_TYPES, MessageType.APP_RESP)


DEFECT = Defect(
    id="R3",
    name="append-ack-before-sync",
    title="A follower acknowledges entries before persisting them.",
    source="etcd-io/raft doc.go and design notes on async storage writes",
    model="raft",
    breaks=(
        "raft_commit_requires_durable_quorum",
        "leader_completeness",
        "raft_syncs_before_acking_or_voting",
        "raft_match_index_is_durable_on_follower",
    ),
    breaks_of_kubernetes=("stored_object_changes_only_by_write",),
    faults="a crash that loses unsynced writes",
    replaces=(Replacement("wavetank.model.raft.ready", "waits_for_sync", waits_for_sync),),
)
