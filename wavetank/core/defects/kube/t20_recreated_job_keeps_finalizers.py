"""T20: the pods of a Job that is recreated during a broken watch stay Terminating.

Steps: break the Job controller's watch of Jobs. Delete a Job that has a pod, let the garbage
collector delete the pod, and create a Job of the same name. Let the controller relist.

Expected: the old pod loses the finalizer batch.kubernetes.io/job-tracking and disappears. Observed:
it keeps the finalizer until the pod changes again or the controller restarts.

Cause: the relist reports the new Job as an update. ``updateJob`` (job_controller.go) does not
compare UIDs, so the cleanup of ``deleteJob`` never runs, and ``updatePod`` ignores resyncs.

Reproduced with kube-controller-manager 1.34.3 and the model's API server. Unconfirmed upstream.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config
from wavetank.model.api.batch import JobSpec
from wavetank.model.cluster.config import batch_job
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour

DEFECT = Anomaly(
    id="T20",
    name="job-recreated-keeps-finalizers",
    title="A Job is deleted and recreated while its controller's watch is broken, so the old pods "
    "keep their tracking finalizer and stay Terminating.",
    source="kubernetes pkg/controller/job/job_controller.go: updateJob (unconfirmed upstream)",
    model="kube",
    breaks=("recreated_job_releases_pods_of_its_predecessor",),
    holds=("job_leaves_no_finalizers_or_expired_jobs",),
    faults="a broken watch",
    is_bug=True,
    config=minimal_config(
        batch_job(JobSpec(1, 1)),
        nodes=1,
        edits=(batch_job(JobSpec(1, 1)),),
        max_user_operations=2,
        faults={"break watch": 1},
        behaviours=FrozenMap({"work:1": Behaviour(ends_after=100)}),
        controllers=("job-controller", "scheduler", "batch-garbage-collector"),
    ),
)
