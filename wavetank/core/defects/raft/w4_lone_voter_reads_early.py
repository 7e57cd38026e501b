"""W4: a restarted single voter serves a read before it has recovered its commit index.

A change of the commit index alone needs no sync, so a power failure may lose it. A leader with
other voters delays reads until an entry of its own term is committed. A single voter responds
immediately, with the commit index that it loaded from disk (etcd-io/raft ``raft.go``: MsgReadIndex
checks ``IsSingleton`` first). Between its election and its first commit, that index may be behind
writes that were acknowledged to clients. True of the library today, for the duration of one log
write; the etcd server accepts no requests that early.
"""

from attrs import evolve

from wavetank.core.defects.defect import Anomaly
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.config import REPLICATION_ONLY_CONFIG

DEFECT = Anomaly(
    id="W4",
    name="lone-voter-reads-early",
    title="A restarted single voter serves a stale read before it has recovered its commit index.",
    source="etcd-io/raft raft.go, MsgReadIndex: IsSingleton before committedEntryInCurrentTerm",
    model="raft",
    config=evolve(
        REPLICATION_ONLY_CONFIG, members=1, proposals=2, reads=2, faults=FrozenMap({"crash": 1})
    ),
    breaks=("raft_single_voter_reads_are_linearizable",),
    holds=("raft_read_index_is_linearizable", "leader_completeness", "state_machine_safety"),
    faults="a crash that loses the commit index",
)
