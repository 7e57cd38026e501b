"""B15: a ReplicaSet deletes a pod that it no longer owns."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_replica_set, with_metadata
from wavetank.model.controllers.replica_set import new_pod
from wavetank.model.semantic_types import Uid

_REPLICA_SET = with_metadata(web_replica_set(0), uid=Uid("uid-0001"))
_SURPLUS_POD = with_metadata(new_pod(_REPLICA_SET), name="web-1")
"""A surplus pod: its ReplicaSet was just scaled down and has not been reconciled yet."""

DEFECT = Anomaly(
    id="B15",
    name="rs-deletes-orphaned",
    title="A ReplicaSet with a stale cache scales down by deleting a pod that has already been "
    "orphaned.",
    source="kubernetes/kubernetes pull request 138818",
    model="kube",
    breaks=("replicaset_never_deletes_orphaned_pod",),
    holds=("gc_orphan_policy_keeps_dependents",),
    faults="none (a stale cache)",
    config=minimal_config(
        _REPLICA_SET,
        _SURPLUS_POD,
        warm_up=0,
        nodes=0,
        max_user_operations=3,
        rare_user_operations=True,
        controllers=("replicaset-controller", "garbage-collector"),
    ),
)
