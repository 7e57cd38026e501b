"""E17: two clients believe that they hold the lock. True of etcd; fenced writes are safe."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.etcd import VARIANTS

DEFECT = Anomaly(
    id="E17",
    name="lock-not-exclusive",
    title="A client whose lease has expired still believes that it holds a lock that another "
    "client has acquired.",
    source="Jepsen etcd 3.4.3, locks",
    model="etcd",
    config=VARIANTS["leases"],
    breaks=("etcd_lock_is_mutually_exclusive",),
    holds=("etcd_lock_blocks_other_acquirers_and_writers",),
    faults="a slow client",
)
