"""A Hypothesis state machine finds a lost write in Raft: ``pytest examples/lost_write.py``.

The injected bug, R24, makes a leader count entries as replicated as soon as it has sent them. It
commits a write that only it has, and the next leader does not have that write.
"""

from hypothesis import settings

from wavetank import RaftConfig
from wavetank.stateful import RaftMachine


class LostWrite(RaftMachine):
    """Three members with the bug, checked for the one invariant that means a lost write."""

    defect = "R24"
    config = RaftConfig(members=3, changes=0, transfers=0, snapshots=0, reads=0)
    only_invariants = ["leader_completeness"]


TestLostWrite = LostWrite.TestCase
TestLostWrite.settings = settings(TestLostWrite.settings, max_examples=500, derandomize=True)
