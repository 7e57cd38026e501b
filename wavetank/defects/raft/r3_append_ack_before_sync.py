"""R3: a follower acknowledges entries before persisting them."""

from wavetank.defects.defect import Defect, Replacement
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.ready import OF_A_LEADER


def waits_for_sync(message: Message) -> bool:
    """Bug: send append responses without waiting for the sync."""
    return message.type not in (*OF_A_LEADER, MessageType.APP_RESP)


DEFECT = Defect(
    id="R3",
    name="append-ack-before-sync",
    title="A follower acknowledges entries before persisting them.",
    source="etcd-io/raft doc.go and design notes on async storage writes",
    layer="raft",
    breaks=(
        "committed_is_durable_on_a_quorum",
        "leader_completeness",
        "promises_are_durable",
        "match_is_on_the_followers_disk",
    ),
    breaks_of_kubernetes=("nothing_vanishes_without_a_deletion",),
    faults="a crash that loses unsynced writes",
    replaces=(Replacement("wavetank.model.raft.ready", "waits_for_sync", waits_for_sync),),
)
