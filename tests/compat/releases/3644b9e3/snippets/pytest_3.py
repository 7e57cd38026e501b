# test_raft.py
from hypothesis import settings

from wavetank import RAFT, invariants_for, machine_for

TestRaft = machine_for(RAFT, RAFT.config(), invariants_for(RAFT), corpus="corpus").TestCase
TestRaft.settings = settings(TestRaft.settings, backend="wavetank", max_examples=5)
