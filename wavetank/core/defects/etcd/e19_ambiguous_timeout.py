"""E19: a write that timed out may still take effect, so a client's retry applies it twice.

This is documented behaviour of etcd. A write that compares mod_revision is safe.
"""

from wavetank.core.defects.defect import Anomaly

DEFECT = Anomaly(
    id="E19",
    name="ambiguous-timeout",
    title="A put that times out and is retried takes effect twice.",
    source="etcd API guarantees; Jepsen etcd 3.4.3, indeterminate operations",
    model="etcd",
    breaks=("etcd_retried_write_applies_at_most_once",),
    holds=("etcd_compare_and_swap_applies_at_most_once",),
    faults="a client timeout",
)
