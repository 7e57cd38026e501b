"""E16: a new leader resets every lease to its full TTL. True of etcd without checkpoints."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.etcd import VARIANTS

DEFECT = Anomaly(
    id="E16",
    name="lease-ttl-reset-on-failover",
    title="A lease's remaining TTL is not replicated, so every leader change resets it to the full "
    "TTL.",
    source="etcd issues 9888 and 13508",
    model="etcd",
    config=VARIANTS["leases"],
    breaks=("etcd_lease_ttl_survives_leader_change",),
    holds=("etcd_lease_expires_on_time", "etcd_lease_never_expires_early"),
    faults="a leader change",
)
