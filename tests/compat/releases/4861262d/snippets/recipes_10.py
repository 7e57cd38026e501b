# test_raft.py
from hypothesis.stateful import invariant

from wavetank.stateful import RaftMachine


class Terms(RaftMachine):
    @invariant()
    def a_leader_has_a_term(self):
        group = self.state
        assert all(group.node(member).term > 0 for member in group.leaders())


TestTerms = Terms.TestCase
