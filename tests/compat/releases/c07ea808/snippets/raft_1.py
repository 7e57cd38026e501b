from wavetank.model.raft.group.config import RaftConfig
from wavetank.model.worlds.raft import RAFT
from wavetank.extensions import invariants_for
from wavetank.hunts.hunt import Budget, hunt

five = RaftConfig(members=5, spares=0, changes=0, pre_vote=True, check_quorum=True)
result = hunt(RAFT, five, invariants_for(RAFT), budget=Budget(steps=2000), seed=7)
assert not result.traces
