"""I20: the garbage collector's retry of a deletion has no resourceVersion precondition.

After a conflict, it reads the object and retries if the owners are unchanged. Upstream omits the
precondition so that frequent updates cannot starve the collector. This leaves open a part of the
race that pull request 132632 closed.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_replica_set, with_owners
from wavetank.model.cluster.edits import ObjectDeletion, ObjectPatch

_METADATA_PATCHES = (
    {"labels": {"edited": "true"}},
    {"ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "c"}]},
)

DEFECT = Anomaly(
    id="I20",
    name="gc-retried-delete-race",
    title="After a conflict, the garbage collector retries a deletion without a resourceVersion, "
    "and so deletes an object that has just been given a live owner.",
    source="garbagecollector/operations.go: deleteObject (unconfirmed upstream)",
    model="kube",
    breaks=("gc_retried_delete_keeps_adopted_object",),
    holds=("gc_never_deletes_object_with_live_owner",),
    faults="none (two updates race with a deletion)",
    is_bug=True,
    config=minimal_config(
        web_replica_set(0, "a"),
        with_owners(web_replica_set(0, "b"), a=1),
        web_replica_set(0, "c"),
        nodes=0,
        deletions=(ObjectDeletion("ReplicaSet", "default/a", "Background"),),
        patches=tuple(
            ObjectPatch("ReplicaSet", "default/b", {"metadata": each}) for each in _METADATA_PATCHES
        ),
        max_user_operations=3,
        controllers=("garbage-collector",),
        user_operations=("delete_matching", "patch_object"),
    ),
)
