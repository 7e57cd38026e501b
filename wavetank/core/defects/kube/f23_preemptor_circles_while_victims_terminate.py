"""F23: a preemptor whose victims are already terminating is requeued at once."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.kube.f11_cascade import HIGH, full_cluster_config
from wavetank.core.defects.source_edit import SourceEdit
from wavetank.core.variants.kube import deployment_with_priority
from wavetank.model.cluster.config import web_deployment

DEFECT = Defect(
    id="F23",
    name="preemptor-circles-while-victims-terminate",
    title="A preemptor whose victims are already terminating goes through one scheduling cycle "
    "after another until they are gone.",
    source="kubernetes/kubernetes pull 134294, fixed in 1.35",
    model="kube",
    breaks=("unschedulable_pod_preempts_or_loses_nomination",),
    faults="none (a victim is slow to terminate)",
    config=full_cluster_config(
        {"n1": 700}, (HIGH, web_deployment(1)), deployment_with_priority("db", "high", 600)
    ),
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.scheduler",
            "_scheduling_cycle",
            "Reconciled(\n        queue.MAX_UNSCHEDULABLE_SECONDS,",
            'Reconciled(0 if "terminating pods" in str(outcome) else '
            "queue.MAX_UNSCHEDULABLE_SECONDS,",
        ),
    ),
)
