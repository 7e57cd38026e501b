# test_raft.py
from wavetank import RAFT, invariants_for, machine_for

TestRaft = machine_for(RAFT, RAFT.config(), invariants_for(RAFT), corpus="corpus").TestCase
