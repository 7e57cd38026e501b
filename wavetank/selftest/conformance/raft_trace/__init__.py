"""Validates state traces of etcd's Raft library against the model (its ``state_trace.go``).

Compared at every event: term, vote, commit index, role, last index and both sets of voters; every
traced field of a message, the order of sends, and that the sender had persisted what it promises.
Not in a trace, and assumed only where an event needs them: ticks, Advance, PreVote, reads,
transfers, transport reports, compaction, message faults and crashes. Entry data is not compared,
learners are inferred, and ``ForgetLeader`` is assumed to be unused.

Limits: the application must use Ready and Advance, and all nodes must be traced. Within one step,
messages that a size limit truncates hold the same number of entries. The entries that a node starts
with are assumed to have equal terms; an event that contradicts this makes the verdict undecided.
Older versions of the tracer are recognised from their events.
"""

MAX_CANDIDATE_STATES = 2000
"""Default number of simultaneously possible node states at which validation gives up."""
