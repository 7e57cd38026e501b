"""Raft alone: ``pytest tests/test_raft.py``.

Hypothesis crashes members, and drops, duplicates and reorders their messages. A random walk does so
in groups of other sizes too, with features such as PreVote and asynchronous writes. One invariant
is spelled out, and every built-in one is checked beside it.
"""

from hypothesis.stateful import invariant

from wavetank.stateful import RaftMachine


class Raft(RaftMachine):
    hunt_steps = 20_000
    default_examples = 3

    def __init__(self):
        super().__init__()
        self.leader_of_term = {}

    @invariant()
    def one_leader_per_term(self):
        for member in self.state.leaders():
            term = self.state.running(member).term
            assert self.leader_of_term.setdefault(term, member) == member


TestRaft = Raft.TestCase
