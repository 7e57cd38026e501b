"""F20: a PodDisruptionBudget goes on counting a pod whose labels no longer match.

``updatePod`` enqueues only a budget that selects the new labels. Until another event arrives, the
old budget can allow an eviction that breaks it. Pull request 117417 had a fix, and was closed.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_pdb, web_pod
from wavetank.model.cluster.edits import ObjectPatch

DEFECT = Anomaly(
    id="F20",
    name="pdb-counts-relabelled-pod",
    title="A pod is relabelled out of a PodDisruptionBudget, whose status still counts it as "
    "healthy and allows too many evictions.",
    source="disruption.go: updatePod (unconfirmed upstream)",
    model="kube",
    breaks=("pdb_status_drops_relabelled_pod",),
    holds=("pdb_status_converges",),
    faults="none (a pod's labels change)",
    is_bug=True,
    config=minimal_config(
        web_pod("a"),
        web_pod("b"),
        web_pdb(min_available=1),
        nodes=1,
        patches=(ObjectPatch("Pod", "default/b", {"metadata": {"labels": {"app": "debug"}}}),),
        controllers=("disruption-controller",),
        user_operations=("patch_object",),
    ),
)
