"""F21: a pod event syncs only one of the PodDisruptionBudgets that select the pod.

``getPdbForPod`` picks an arbitrary one, and the model the first by name. The others keep a stale
status, which also decides on the evictions of the pods that they alone select.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_pdb, web_pod, with_metadata

_WEB_PDB = web_pdb(min_available=1)

DEFECT = Anomaly(
    id="F21",
    name="pdb-overlap-stale-status",
    title="Of several PodDisruptionBudgets that select a pod, only one is updated when that pod "
    "changes.",
    source="disruption.go: getPdbForPod (unconfirmed upstream)",
    model="kube",
    breaks=("pdb_status_converges_despite_overlap",),
    holds=("pdb_status_converges",),
    faults="none (a second budget selects a pod)",
    is_bug=True,
    config=minimal_config(
        web_pod("a"),
        _WEB_PDB,
        nodes=1,
        edits=(with_metadata(_WEB_PDB, name="all"),),
        max_user_operations=2,
        controllers=("disruption-controller",),
        user_operations=("apply", "delete_pod"),
    ),
)
