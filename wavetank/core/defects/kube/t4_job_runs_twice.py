"""T4: a Job's pod on a partitioned node is replaced, but keeps running there."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config
from wavetank.model.api.batch import JobSpec
from wavetank.model.cluster.config import batch_job
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour

DEFECT = Anomaly(
    id="T4",
    name="job-duplicate-pod",
    title="A Job's pod on a partitioned node is replaced but keeps running, so a Job with one "
    "completion runs on two nodes at once.",
    source="kubernetes/kubernetes issues 120790 and 62772",
    model="kube",
    breaks=("job_with_one_completion_never_runs_concurrently",),
    holds=("job_counts_each_pod_once",),
    faults="a node that is partitioned for five minutes",
    config=minimal_config(
        batch_job(JobSpec(1, 1)),
        max_user_operations=0,
        faults={"cut node": 1},
        behaviours=FrozenMap({"work:1": Behaviour(ends_after=900)}),
        controllers=("job-controller", "scheduler", "node-lifecycle-controller"),
    ),
)
