"""A follower's handling of storage acknowledgements and of outdated appends (etcd-io/raft)."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.raft.inputs import input_invariant, sent_messages
from wavetank.model.raft.message import Message
from wavetank.model.raft.message import MessageType as Type
from wavetank.model.raft.node import Node


@input_invariant(Type.STORAGE_APPEND_RESP, source="etcd-io/raft rawnode.go newStorageAppendRespMsg")
def raft_old_term_storage_ack_is_ignored(old: Node, given: Message, new: Node) -> Iterator[str]:
    """A storage acknowledgement from an older term makes no entries stable.

    A pending write may still overwrite those entries.
    """
    if given.term < old.term and new.unstable.offset > old.unstable.offset:
        yield (
            f"is in term {old.term}, but marks index {given.index} stable on a storage "
            f"acknowledgement from the older term {given.term}"
        )


@input_invariant(Type.APP, source="etcd-io/raft raft.go handleAppendEntries")
def raft_follower_answers_old_append_with_commit_index(
    old: Node, given: Message, new: Node
) -> Iterator[str]:
    """A follower acknowledges its commit index for an append that begins below it."""
    if given.term >= old.term and given.index < old.commit:
        for answer in sent_messages(old, new, Type.APP_RESP):
            if answer.reject or answer.index != old.commit:
                yield f"does not respond to {given.sentence()} with its commit index {old.commit}"
