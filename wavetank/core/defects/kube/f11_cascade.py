"""F11: preemption cascades: the replacement of a preempted pod preempts a third pod."""

from collections.abc import Mapping

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import small_node, with_pod_template
from wavetank.core.variants.kube import deployment_with_priority
from wavetank.model.api.meta import KubeObject, ObjectMeta
from wavetank.model.api.quota import PriorityClass
from wavetank.model.api.workloads import Deployment
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap

HIGH, MID, LOW = (
    PriorityClass(ObjectMeta(name, ""), value)
    for name, value in (("high", 1000), ("mid", 100), ("low", 10))
)

NO_FAULTS: FrozenMap[str, int] = FrozenMap()


def full_cluster_config(
    cpu: Mapping[str, int],
    objects: tuple[KubeObject, ...],
    *arrive: Deployment,
    faults: FrozenMap[str, int] = NO_FAULTS,
) -> KubeConfig:
    """Return a cluster with ``cpu`` millicores per node that runs ``objects``; others ``arrive``
    later.
    """
    return KubeConfig(
        nodes=tuple(small_node(name, f"zone-{name}", amount) for name, amount in cpu.items()),
        objects=objects,
        edits=arrive,
        images=(),
        scales=(),
        max_user_operations=4,
        faults=faults,
        warm_up=4,
        controllers=("deployment-controller", "replicaset-controller", "scheduler"),
    )


def _pinned_to_node(node: str, deployment: Deployment) -> Deployment:
    """Return the Deployment with its pods pinned to one node."""
    where = FrozenMap({"kubernetes.io/hostname": node})
    return with_pod_template(deployment, node_selector=where)


DEFECT = Anomaly(
    id="F11",
    name="preempt-cascade",
    title="Preemption cascades: one high-priority pod causes the preemption of pods of two lower "
    "priorities.",
    source="kubernetes/community pull request 1228",
    model="kube",
    breaks=("preemption_does_not_cascade",),
    holds=(
        "preemption_chain_bounded_by_priority_levels",
        "preemption_selects_lower_priority_victims_in_cache",
    ),
    faults="none (a full cluster and three priorities)",
    config=full_cluster_config(
        {"n1": 1000, "n2": 500},
        (
            HIGH,
            MID,
            LOW,
            deployment_with_priority("queue", "mid", 400),
            _pinned_to_node("n2", deployment_with_priority("log", "low", 400)),
        ),
        deployment_with_priority("db", "high", 900),
    ),
)
