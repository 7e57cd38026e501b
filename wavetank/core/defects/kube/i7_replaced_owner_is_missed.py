"""I7: the garbage collector misses the deletion of an owner that is recreated under its name.

A relist reports the two as one update. The collector adds the new UID to its graph and keeps the
old one, so nothing enqueues the old owner's dependents until it restarts. This is unconfirmed
upstream.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_replica_set

DEFECT = Anomaly(
    id="I7",
    name="gc-misses-replaced-owner",
    title="If an owner is deleted and recreated under its name while the garbage collector's "
    "watch is broken, its old dependents are not deleted.",
    source="graph_builder.go: processGraphChanges (unconfirmed upstream)",
    model="kube",
    breaks=("gc_eventually_deletes_objects_of_deleted_owners",),
    holds=("replicaset_converges_to_desired_replicas",),
    faults="a broken watch",
    is_bug=True,
    config=minimal_config(
        web_replica_set(1),
        nodes=0,
        max_user_operations=2,
        faults={"break watch": 1},
        controllers=("replicaset-controller", "garbage-collector"),
        user_operations=("delete_object", "apply"),
    ),
)
