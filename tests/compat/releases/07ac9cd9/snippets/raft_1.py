from model.raft.group_config import RaftConfig
from model.worlds.raft import RAFT
from wavetank.extensions import invariants_for
from wavetank.hunt import Budget, hunt

five = RaftConfig(members=5, spares=0, changes=0, pre_vote=True, check_quorum=True)
result = hunt(RAFT, five, invariants_for(RAFT), budget=Budget(steps=2000), seed=7)
assert not result.traces
