"""B5: two pod templates have the same hash, so a rollout waits forever for its ReplicaSet."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.api.workloads import Deployment, ReplicaSet


def is_hash_collision(existing: ReplicaSet, deployment: Deployment) -> bool:
    """Bug: assume that a ReplicaSet with the expected name is the right one."""
    return False


DEFECT = Defect(
    id="B5",
    name="deploy-hash-collision",
    title="Two pod templates have the same hash, so a Deployment mistakes an old ReplicaSet for "
    "the new one and its rollout never completes.",
    source="kubernetes/kubernetes issues 29735 and 43449, fixed by 44774",
    model="kube",
    breaks=("deployment_rollout_completes",),
    replaces=(
        Replacement(
            "wavetank.model.controllers.new_replica_set", "is_hash_collision", is_hash_collision
        ),
    ),
)
