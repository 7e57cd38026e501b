"""Evidence with letters in square brackets: the last line of `wavetank replay` leaves it out."""

from collections.abc import Iterator

from wavetank import RaftGroup, always


@always("raft", source="me")
def brackets_are_shown(group: RaftGroup) -> Iterator[str]:
    """Terms stay at 1."""
    for member in group.members:
        node = group.node(member)
        if node is not None and node.term > 1:
            yield f"member {member} has [terms {node.term}] and [/x]"
