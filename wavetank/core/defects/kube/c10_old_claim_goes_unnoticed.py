"""C10: a StatefulSet that is scaled down and up again waits for a claim that is already gone."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import (
    claim_template,
    web_stateful_set,
)
from wavetank.model.api.stateful_set import ClaimRetentionPolicy
from wavetank.model.cluster.config import KubeConfig, example_node

DEFECT = Anomaly(
    id="C10",
    name="sts-stale-claim-gone-unnoticed",
    title="A StatefulSet waits for an old PersistentVolumeClaim to be deleted, but does not watch "
    "PVCs, so the pod is never recreated.",
    source="kubernetes pkg/controller/statefulset/stateful_set.go; KEP-1847",
    model="kube",
    breaks=("statefulset_scales_up_after_pvc_deletion",),
    holds=("statefulset_converges", "statefulset_scales_in_ordinal_order"),
    faults="none (the garbage collector is slower than the controller)",
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"),),
        objects=(
            web_stateful_set(
                1,
                volume_claim_templates=(claim_template("data"),),
                persistent_volume_claim_retention_policy=ClaimRetentionPolicy(when_scaled="Delete"),
            ),
        ),
        scales=(0, 1),
        images=(),
        max_user_operations=4,
        controllers=("statefulset-controller", "scheduler", "sets-garbage-collector"),
    ),
)
