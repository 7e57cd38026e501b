"""I21: a dependent that is replaced during a broken watch blocks a foreground deletion.

A relist reports the new object as an update. As in I7, the old one stays in the collector's graph,
where it blocks its owner until the collector restarts. In the model, the owner's next event also
ends the stall.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import (
    minimal_config,
    web_replica_set,
    with_metadata,
    with_owners,
)
from wavetank.model.cluster.edits import ObjectPatch

_OWNER = with_metadata(web_replica_set(0, "a"), finalizers=("foregroundDeletion",))
_DEPENDENT = web_replica_set(0, "b")

DEFECT = Anomaly(
    id="I21",
    name="gc-waits-for-replaced-dependent",
    title="If a dependent is removed and its name is reused while the garbage collector's watch "
    "is broken, its owner's foreground deletion never ends.",
    source="graph_builder.go: processGraphChanges (unconfirmed upstream)",
    model="kube",
    breaks=("gc_foreground_deletion_ignores_replaced_dependent",),
    holds=("gc_eventually_removes_its_finalizers",),
    faults="a broken watch",
    is_bug=True,
    config=minimal_config(
        with_owners(_OWNER, gone=9),  # so its deletion begins in the warm-up
        with_metadata(with_owners(_DEPENDENT, a=1), finalizers=("example.com/hold",)),
        nodes=0,
        edits=(_DEPENDENT,),
        patches=(ObjectPatch("ReplicaSet", "default/b", {"metadata": {"finalizers": None}}),),
        max_user_operations=3,
        faults={"break watch": 1},
        controllers=("garbage-collector",),
        user_operations=("patch_object", "apply"),
    ),
)
