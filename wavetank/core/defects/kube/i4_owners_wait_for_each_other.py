"""I4: two objects own each other, and each one's foreground deletion waits for the other.

The collector breaks the cycle if it handles the first deletion before it learns of the second. It
hangs if it learns of both at once, as it does when it restarts and lists them.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_replica_set, with_owners

DEFECT = Anomaly(
    id="I4",
    name="gc-foreground-cycle",
    title="Two objects own each other and are both deleted in the foreground. If the garbage "
    "collector learns of both at once, as after a restart, each waits forever for the other.",
    source="garbagecollector.go: attemptToDeleteItem",
    model="kube",
    breaks=("gc_eventually_removes_its_finalizers",),
    holds=("gc_foreground_waits_for_blocking_dependents",),
    faults="a restart of the garbage collector, or both events in one burst",
    config=minimal_config(
        with_owners(web_replica_set(0, "a"), b=2),
        with_owners(web_replica_set(0, "b"), a=1),
        nodes=0,
        max_user_operations=2,
        faults={"crash process": 1},
        rare_user_operations=True,
        controllers=("garbage-collector",),
    ),
)
