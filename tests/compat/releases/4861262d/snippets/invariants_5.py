# committed.py
from itertools import combinations

from wavetank import always
from wavetank.states import Node, RaftGroup


@always("raft")
def committed_terms_agree(group: RaftGroup) -> None:
    nodes: list[Node] = [node for member in group.ids if (node := group.node(member))]
    for one, other in combinations(nodes, 2):
        index = min(one.commit, other.commit)
        if index >= max(one.log.compacted, other.log.compacted):
            assert one.log.term_at(index) == other.log.term_at(index), f"at index {index}"
