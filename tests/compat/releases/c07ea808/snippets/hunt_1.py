from hypothesis import settings

from wavetank.drivers.machine import machine_for
from wavetank.extensions import invariants_for
from wavetank.worlds import layer_named

raft = layer_named("raft")
TestRaft = machine_for(raft, raft.config(), invariants_for(raft), corpus="corpus").TestCase
TestRaft.settings = settings(TestRaft.settings, backend="wavetank")
