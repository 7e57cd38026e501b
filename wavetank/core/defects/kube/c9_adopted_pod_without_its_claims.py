"""C9: a StatefulSet adopts a pod that lacks one of its volumes, and cannot fix the pod."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import (
    claim_template,
    web_stateful_set,
)
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.frozen_map import FrozenMap


def _stateful_set_with_claims(*names: str) -> StatefulSet:
    return web_stateful_set(1, volume_claim_templates=tuple(map(claim_template, names)))


DEFECT = Anomaly(
    id="C9",
    name="sts-adopt-mismatched-claims",
    title="A recreated StatefulSet with an additional PVC template adopts an old pod, and "
    "retries forever to add a volume, which the API server rejects.",
    source="kubernetes/kubernetes issue 141876",
    model="kube",
    breaks=("statefulset_adopted_pod_gets_volumes",),
    holds=("statefulset_converges", "statefulset_scales_in_ordinal_order"),
    faults="none (a user orphans the pods and adds a claim template)",
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"),),
        objects=(_stateful_set_with_claims("data"),),
        edits=(_stateful_set_with_claims("data", "log"),),
        scales=(),
        images=(),
        max_user_operations=4,
        faults=FrozenMap(),
        controllers=("statefulset-controller", "scheduler", "sets-garbage-collector"),
        rare_user_operations=True,
        warm_up=4,
    ),
)
