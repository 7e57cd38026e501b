"""F8: after a preemption, a lower-priority pod is bound before the nomination is visible."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.kube.f11_cascade import HIGH, MID, full_cluster_config
from wavetank.core.variants.kube import deployment_with_priority
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.config import web_deployment
from wavetank.model.scheduler.memory import SchedulerMemory


def record_early_nomination(
    memory: SchedulerMemory, key: str, pod: Pod, node_name: str
) -> SchedulerMemory:
    """Bug: reserve nothing until the nomination is in the pod's status and in the cache."""
    return memory


DEFECT = Defect(
    id="F8",
    name="preempt-nominated-race",
    title="A lower-priority pod is bound into the capacity that preemption has just freed for a "
    "higher-priority pod.",
    source="kubernetes/kubernetes issues 72124 and 93505",
    model="kube",
    breaks=("preemption_reserves_freed_capacity",),
    faults="none (two pods arrive at the same time)",
    config=full_cluster_config(
        {"n1": 700},
        (HIGH, MID, web_deployment(1)),
        deployment_with_priority("db", "high", 600),
        deployment_with_priority("log", "mid", 200),
    ),
    replaces=(
        Replacement(
            "wavetank.model.scheduler.memory", "record_early_nomination", record_early_nomination
        ),
    ),
)
