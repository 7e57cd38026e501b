"""T1: the Job controller counts a pod again after it has removed the pod's finalizer."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.kube.b1_rs_no_expectations import describe_unobserved_write
from wavetank.model.api.batch import JobSpec
from wavetank.model.cluster.config import KubeConfig, batch_job, example_node


def pending_finalizer_removals(
    let_go: tuple[str, ...], leaving: tuple[str, ...]
) -> tuple[str, ...]:
    """Bug: trust the cache, and forget which finalizers were just removed."""
    return ()


DEFECT = Defect(
    id="T1",
    name="job-finalizer-double-count",
    title="The Job controller counts a pod twice when its Job cache is newer than its pod cache.",
    source="kubernetes/kubernetes issue 105200",
    model="kube",
    breaks=("job_counts_each_pod_once", "job_complete_or_failed_condition_is_justified"),
    faults="none (normal cache lag)",
    replaces=(
        Replacement(
            "wavetank.model.controllers.job.controller",
            "pending_finalizer_removals",
            pending_finalizer_removals,
        ),
        Replacement(
            "wavetank.model.client.consistency",
            "describe_unobserved_write",
            describe_unobserved_write,
        ),
    ),
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"),),
        objects=(batch_job(JobSpec(parallelism=1, completions=2)),),
        controllers=("job-controller", "scheduler"),
    ),
)
