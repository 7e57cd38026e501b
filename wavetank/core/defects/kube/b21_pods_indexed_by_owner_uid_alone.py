"""B21: a workload counts a pod whose owner reference has its UID, but names another object."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit
from wavetank.core.variants.building_blocks import minimal_config
from wavetank.model.cluster.config import web_deployment
from wavetank.model.cluster.edits import ObjectPatch

_RENAME_OWNER_PATCH = {
    "op": "replace",
    "path": "/metadata/ownerReferences/0/name",
    "value": "other",
}

DEFECT = Defect(
    id="B21",
    name="pods-indexed-by-owner-uid-alone",
    title="A workload takes a pod with a wrong UID in its owner reference for its own, and so "
    "runs too few.",
    source="kubernetes/kubernetes pull 134654, fixed in 1.35",
    model="kube",
    breaks=(
        "replicaset_converges_to_desired_replicas",
        "workload_status_converges",
        "replicaset_sync_creates_or_deletes_exact_diff",
    ),
    faults="none (a user edits an owner reference)",
    config=minimal_config(
        web_deployment(1),
        nodes=0,
        controllers=("deployment-controller", "replicaset-controller"),
        patches=(ObjectPatch("Pod", "*", [_RENAME_OWNER_PATCH], "json"),),
    ),
    edits=(
        SourceEdit(
            "wavetank.model.controllers.adoption",
            "claim_objects",
            "not is_controlled_by(obj, owner)",
            "False",
        ),
    ),
)
