"""B15: a ReplicaSet deletes a pod that is no longer its own."""

from wavetank.defects.defect import Anomaly
from wavetank.hunts.small_worlds import quiet, web_replica_set

DEFECT = Anomaly(
    id="B15",
    name="rs-deletes-orphaned",
    title="A pod is left behind on purpose, and deleted for a scale-down decided before that.",
    source="kubernetes/kubernetes pull request 138818",
    layer="kube",
    breaks=("a_replica_set_deletes_only_its_own",),
    holds=("orphans_stay",),
    faults="none: a cache that lags",
    config=quiet(
        web_replica_set(1),
        nodes=0,
        edits=(web_replica_set(0),),
        wishes=3,
        rare_wishes=True,
        controllers=("replicaset-controller", "garbage-collector"),
    ),
)
