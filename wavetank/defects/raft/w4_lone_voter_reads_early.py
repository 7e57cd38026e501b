"""W4: a lone voter serves a read before it knows what it had committed before it crashed.

The commit index alone needs no sync, so it may be lost with the power. A leader with other voters
waits with reads until an entry of its own term is committed; one without answers at once, at the
commit index that it has read from its disk (etcd-io/raft ``raft.go``: MsgReadIndex looks at
``IsSingleton`` first). Between its election and its first commit that index may be behind writes
that clients were told of. True of the library today, in the time that one write of its log takes;
etcd's server takes no calls that early.
"""

from attrs import evolve

from wavetank.defects.defect import Anomaly
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.config import REPLICATION_ONLY

DEFECT = Anomaly(
    id="W4",
    name="lone-voter-reads-early",
    title="A lone voter that starts again serves a read that misses what it had committed.",
    source="etcd-io/raft raft.go, MsgReadIndex: IsSingleton before committedEntryInCurrentTerm",
    layer="raft",
    config=evolve(
        REPLICATION_ONLY, members=1, proposals=2, reads=2, faults=FrozenMap({"crash": 1})
    ),
    breaks=("reads_of_a_lone_voter_are_fresh",),
    holds=("read_index_is_fresh", "leader_completeness", "state_machine_safety"),
    faults="a crash that loses the commit index",
)
