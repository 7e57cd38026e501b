"""G3: an assumed pod expires before its binding is observed, and its capacity is reused."""

from attrs import evolve

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.api.node import IS_READY, NodeStatus
from wavetank.model.cluster.config import GIB, KubeConfig, example_node, web_deployment
from wavetank.model.frozen_map import FrozenMap

ASSUMED_POD_TTL_SECONDS = 30


def assumed_pod_expired(bound_at: int, now: int) -> bool:
    """Bug: expire an assumed pod after 30 seconds, as up to Kubernetes 1.22."""
    return now - bound_at > ASSUMED_POD_TTL_SECONDS


SMALL_NODE_STATUS = NodeStatus(FrozenMap({"cpu": 600, "memory": GIB, "pods": 10}), (IS_READY,))

DEFECT = Defect(
    id="G3",
    name="sched-assume-ttl",
    title="An assumed pod expires before its binding is observed, and the scheduler gives its "
    "capacity to another pod.",
    source="kubernetes/kubernetes issue 106361, pull requests 106412 and 110925",
    model="kube",
    breaks=("single_scheduler_never_overcommits_node", "scheduler_skips_already_assumed_pod"),
    faults="none (a cache that lags until the assumed pod expires)",
    config=KubeConfig(
        nodes=tuple(
            evolve(example_node(n, f"zone-{n}"), status=SMALL_NODE_STATUS) for n in ("n1", "n2")
        ),
        objects=(web_deployment(2),),
    ),
    replaces=(
        Replacement("wavetank.model.scheduler.cache", "assumed_pod_expired", assumed_pod_expired),
    ),
)
