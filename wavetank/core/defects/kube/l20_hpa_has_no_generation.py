"""L20: an autoscaler has neither metadata.generation nor status.observedGeneration."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_autoscaler, with_spec
from wavetank.model.cluster.config import web_deployment
from wavetank.model.cluster.edits import ObjectPatch

DEFECT = Anomaly(
    id="L20",
    name="hpa-has-no-generation",
    title="An autoscaler has no generation, so a client cannot tell whether its status reflects "
    "an edit.",
    source="kubernetes/kubernetes pull 138228, fixed in 1.37",
    model="kube",
    breaks=("hpa_generation_counts_spec_changes",),
    holds=("hpa_eventually_reports_able_to_scale",),
    config=minimal_config(
        web_deployment(1),
        with_spec(web_autoscaler(), max_replicas=3),
        nodes=1,
        patches=(ObjectPatch("HorizontalPodAutoscaler", "*", {"spec": {"minReplicas": 2}}),),
    ),
)
