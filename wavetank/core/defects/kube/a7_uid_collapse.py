"""A7: the scheduler mistakes a recreated pod for the deleted pod of the same name."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.memory import AssumedPod


def is_bound_or_deleted(assumed: AssumedPod, pod: Pod | None) -> bool:
    """Bug: match by name only, so any unbound pod of that name counts as the assumed pod."""
    return pod is None or bool(pod.spec.node_name)


DB = Pod(ObjectMeta("db"), PodSpec((Container("db", "db:1"),)))

DEFECT = Defect(
    id="A7",
    name="uid-collapse",
    title="The scheduler mistakes a recreated pod for the deleted pod of the same name, and never "
    "binds it.",
    source="kubernetes/kubernetes pull request 133565",
    model="kube",
    breaks=("scheduler_assumed_pod_has_current_uid", "scheduler_eventually_binds_pod_that_fits"),
    faults="none (a deletion and a creation are observed as one change)",
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"),),
        objects=(DB,),
        controllers=("scheduler",),
        faults=FrozenMap({"break watch": 1}),
    ),
    replaces=(
        Replacement("wavetank.model.scheduler.cache", "is_bound_or_deleted", is_bound_or_deleted),
    ),
)
