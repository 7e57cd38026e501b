"""H16: a kubelet with a stale cache rejects a pod that requires a newly added node label."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.kube.h15_restart_refuses_pods import N1, SSD_DEPLOYMENT, with_labels
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap


def needs_live_recheck(reason: str | None) -> bool:
    """Bug: trust the cached node, and never fetch it again."""
    return False


DEFECT = Defect(
    id="H16",
    name="kubelet-goes-by-old-labels",
    title="A kubelet rejects a pod that requires a newly added node label, because its cache does "
    "not show the label yet.",
    source="kubernetes/kubernetes issues 93338 and 133997, pull request 134445",
    model="kube",
    breaks=("kubelet_rejects_only_pods_that_do_not_fit",),
    faults="none (a stale cache)",
    config=KubeConfig(
        nodes=(N1,),
        objects=(SSD_DEPLOYMENT,),
        edits=(with_labels(N1, disk="ssd"),),
        images=(),
        scales=(),
        faults=FrozenMap(),
        warm_up=4,
    ),
    replaces=(
        Replacement("wavetank.model.kubelet.admission", "needs_live_recheck", needs_live_recheck),
    ),
)
