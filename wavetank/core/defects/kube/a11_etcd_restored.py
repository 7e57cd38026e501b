"""A11: after etcd is restored from a snapshot, a kubelet keeps running a nonexistent pod.

Revisions go backwards in the restore step itself. To find the later consequences, hunt with
``--invariant kubelet_converges_to_bound_pods``.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.defects.kube.a7_uid_collapse import DB
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.frozen_map import FrozenMap

DEFECT = Anomaly(
    id="A11",
    name="etcd-restore-rv-rollback",
    title="After etcd is restored from a snapshot, informers keep objects that no longer exist, "
    "and a kubelet keeps running such a pod.",
    source="kubernetes/kubernetes issue 131115",
    model="kube",
    breaks=(
        "kubelet_converges_to_bound_pods",
        "informer_caches_converge",
        "resource_version_never_decreases",
        "object_change_increases_resource_version",
    ),
    holds=("uids_are_never_reused",),
    faults="an etcd restore without a revision bump",
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"),),
        objects=(),
        edits=(DB,),
        controllers=("scheduler",),
        faults=FrozenMap({"restore etcd": 1}),
    ),
)
