"""L3: the values that an autoscaler assumes for pods without metrics make it scale up."""

from attrs import evolve

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.building_blocks import (
    DEPLOYMENT_CONTROLLERS,
    minimal_config,
    per_pod_metric,
    web_autoscaler,
    with_pod_template,
)
from wavetank.model.cluster.config import web_deployment
from wavetank.model.controllers.autoscaling.metrics import USAGE_ANNOTATION_PREFIX
from wavetank.model.controllers.autoscaling.replicas import (
    ReplicaCalculatorInput,
    ReplicaProposal,
    replicas_for_average_value,
)


def propose_without_direction_check(
    of: ReplicaCalculatorInput, target: int
) -> ReplicaProposal | str:
    """Bug: do not check whether low usage has led to a scale-up."""
    return replicas_for_average_value(evolve(of, as_of_1_20=True), target)


DEFECT = Defect(
    id="L3",
    name="hpa-missing-metrics-runaway",
    title="An autoscaler assumes that new pods without metrics are fully utilized, and scales up.",
    source="kubernetes/kubernetes issue 87199, fixed by 102910",
    model="kube",
    breaks=("hpa_follows_default_scaling_behavior",),
    faults="none (a new version that reports no metrics)",
    config=minimal_config(
        with_pod_template(web_deployment(1), {f"{USAGE_ANNOTATION_PREFIX}requests": "60"}),
        web_autoscaler(metrics=(per_pod_metric("requests", 100),)),
        nodes=1,
        edits=(web_deployment(1),),
        controllers=(*DEPLOYMENT_CONTROLLERS, "horizontal-pod-autoscaler"),
    ),
    replaces=(
        Replacement(
            "wavetank.model.controllers.autoscaling.replicas",
            "replicas_for_average_value",
            propose_without_direction_check,
        ),
    ),
)
