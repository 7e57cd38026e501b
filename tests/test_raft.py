"""Raft alone: ``pytest tests/test_raft.py``.

In a few runs, Hypothesis mixes the rule below with the inherited ones, which deliver, drop and
reorder messages. Most steps come from wavetank's own random walk, which also tries groups of other
sizes, and features such as PreVote. One invariant is spelled out, and every built-in one is checked
beside it.
"""

from hypothesis import strategies as st
from hypothesis.stateful import invariant, rule

from wavetank.stateful import RaftMachine, atomic


class Raft(RaftMachine):
    hunt_steps = 20_000  # the length of the walk
    default_examples = 3  # the number of Hypothesis's runs

    def __init__(self):
        super().__init__()
        self.leader_of_term = {}

    @atomic  # otherwise the search also injects faults between the rule's calls
    @rule(member=st.sampled_from([1, 2, 3]))
    def crash_and_restart(self, member):
        """A member forgets what it has not synced, but never a term that is on its disk."""
        synced_term = self.state.members[member].disk.synced.term
        if self.inject("crash", member):
            self.heal("crash", member)
            assert self.state.running(member).term >= synced_term

    @invariant()
    def one_leader_per_term(self):
        for member in self.state.leaders():
            term = self.state.running(member).term
            assert self.leader_of_term.setdefault(term, member) == member


TestRaft = Raft.TestCase
