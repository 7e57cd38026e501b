"""E18: a serializable read may be stale. This is documented behaviour of etcd."""

from wavetank.core.defects.defect import Anomaly

DEFECT = Anomaly(
    id="E18",
    name="serializable-stale",
    title="A serializable read returns stale data that lacks acknowledged writes.",
    source="etcd API guarantees: serializable reads",
    model="etcd",
    breaks=("serializable_reads_are_fresh",),
    holds=("serializable_reads_return_consistent_snapshot", "serializable_reads_are_monotonic"),
    faults="a lagging member",
)
