"""Raft alone: ``pytest tests/test_raft.py``.

Hypothesis crashes members, and drops, duplicates and reorders their messages. One invariant is
spelled out, and every built-in one is checked beside it.
"""

from hypothesis.stateful import invariant

from wavetank.stateful import RaftMachine


class Raft(RaftMachine):
    default_examples = 10

    def __init__(self):
        super().__init__()
        self.leader_of_term = {}

    @invariant()
    def one_leader_per_term(self):
        for member in self.state.leaders():
            term = self.state.running(member).term
            assert self.leader_of_term.setdefault(term, member) == member


TestRaft = Raft.TestCase
