"""M1: a bit flips in a stored label, selector, owner or number, and nothing corrects it."""

from wavetank.core.defects.defect import Anomaly
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap

DEFECT = Anomaly(
    id="M1",
    name="stored-bit-flips",
    title="A bit flips in an object stored in etcd, and the controllers act on the corrupt object "
    "and never converge.",
    source="Mutiny! How does Kubernetes fail, and what can we do about it?, DSN 2024",
    model="kube",
    breaks=(
        "gc_never_deletes_object_with_live_owner",
        "replicaset_converges_to_desired_replicas",
        "deployment_rollout_completes",
        "scheduler_eventually_binds_pod_that_fits",
        "uids_are_unique",
        "pod_is_bound_at_most_once",
    ),
    holds=("update_with_stale_resource_version_fails",),
    faults="a bit flip in etcd",
    config=KubeConfig(faults=FrozenMap({"flip bit": 1}), max_user_operations=0, warm_up=2),
)
