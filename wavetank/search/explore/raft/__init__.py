"""Memoized state space for Raft: millions of group states, but only thousands of member states.

Each transition of a member is computed once, with the messages that it sends recorded as data.
Member states that no other member can distinguish are merged into *bundles*, and the queues of a
link into *backlogs*. A group is encoded as one integer. Invariants and monitors are memoized too.
:class:`~wavetank.search.explore.raft.raft_space.RaftSpace` combines all of this into a state space.
"""
