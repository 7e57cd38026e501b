"""T21: a pod that the Job controller first sees after its Job has finished keeps its finalizer.

The response to the pod's creation is lost, so the controller does not wait for it. ``addPod``
enqueues the Job, which ``syncJob`` skips. The finalizer stays until the pod is deleted or the Job
is updated.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config
from wavetank.model.api.batch import JobSpec
from wavetank.model.cluster.config import batch_job

DEFECT = Anomaly(
    id="T21",
    name="job-late-pod-keeps-finalizer",
    title="A Job finishes before its controller has seen one of its pods, so that pod keeps the "
    "tracking finalizer.",
    source="job_controller.go: addPod (unconfirmed upstream)",
    model="kube",
    breaks=("finished_job_releases_late_pod",),
    holds=("job_finishes_when_containers_succeed",),
    faults="a lost response, and a lagging watch",
    is_bug=True,
    config=minimal_config(
        batch_job(JobSpec(1, 1, active_deadline_seconds=10)),
        nodes=0,
        warm_up=0,
        faults={"lose answer": 1},
        controllers=("job-controller",),
        max_user_operations=0,
    ),
)
