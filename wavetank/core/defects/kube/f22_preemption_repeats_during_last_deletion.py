"""F22: a preemptor is scheduled again while its last victim is still being deleted."""

from attrs import evolve

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.kube.f11_cascade import HIGH, full_cluster_config
from wavetank.core.defects.source_edit import SourceEdit
from wavetank.core.variants.kube import deployment_with_priority
from wavetank.model.cluster.config import web_deployment
from wavetank.model.cluster.edits import ObjectPatch

DEFECT = Defect(
    id="F22",
    name="preemption-repeats-during-last-deletion",
    title="A preemptor is retried before the deletion of its last victim is answered, and starts "
    "a second preemption.",
    source="kubernetes/kubernetes pull 134730, fixed in 1.35",
    model="kube",
    breaks=("unschedulable_pod_preempts_or_loses_nomination",),
    faults="none (the preemptor is requeued during a slow request)",
    config=evolve(
        full_cluster_config(
            {"n1": 700}, (HIGH, web_deployment(1)), deployment_with_priority("db", "high", 600)
        ),
        patches=(ObjectPatch("Pod", "default/db-*", {"metadata": {"labels": {"team": "a"}}}),),
    ),
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.queue",
            "awaits_last_victim",
            "victim is not None and not is_deleting(victim)",
            "False",
        ),
    ),
)
