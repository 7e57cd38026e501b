"""M1: a bit flips in a stored label, selector, owner or number, and nothing corrects it."""

from wavetank.defects.defect import Anomaly
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap

DEFECT = Anomaly(
    id="M1",
    name="stored-bit-flips",
    title="A bit flips in an object stored in etcd, and the controllers act on the corrupt object "
    "and never converge.",
    source="Mutiny! How does Kubernetes fail, and what can we do about it?, DSN 2024",
    layer="kube",
    breaks=(
        "what_an_owner_holds_is_not_collected",
        "replicas_converge",
        "rollout_completes",
        "pods_are_bound_where_they_fit",
        "names_and_uids_are_unique",
        "one_bind_a_pod",
    ),
    holds=("no_update_is_lost",),
    faults="a bit flip in etcd",
    config=KubeConfig(faults=FrozenMap({"flip bit": 1}), wishes=0, warm_up=2),
)
