"""I4: two objects own each other, and each one's foreground deletion waits for the other."""

from wavetank.defects.defect import Anomaly
from wavetank.variants.building_blocks import minimal_config, web_replica_set, with_owners

DEFECT = Anomaly(
    id="I4",
    name="gc-foreground-cycle",
    title="Two objects own each other and are both deleted in the foreground, so each waits "
    "forever for the other.",
    source="garbagecollector.go: attemptToDeleteItem",
    model="kube",
    breaks=("gc_eventually_removes_its_finalizers",),
    holds=("gc_foreground_waits_for_blocking_dependents",),
    faults="none",
    config=minimal_config(
        with_owners(web_replica_set(0, "a"), b=2),
        with_owners(web_replica_set(0, "b"), a=1),
        nodes=0,
        max_user_operations=2,
        rare_user_operations=True,
        controllers=("garbage-collector",),
    ),
)
