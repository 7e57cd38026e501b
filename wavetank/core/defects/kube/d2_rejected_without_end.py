"""D2: a kubelet rejects a DaemonSet pod, which is recreated immediately, in an endless loop."""

from typing import Any

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.building_blocks import (
    web_daemon_set,
    with_only_resources,
    with_pod_template,
)
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.client.effects import Effect
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.controllers.daemon_set.planning import SyncPlan
from wavetank.model.program import Program


def apply_failed_pod_backoff(
    owner: DaemonSet, plan: SyncPlan, now: int
) -> Program[Effect, Any, tuple[SyncPlan, int | None]]:
    """Bug: delete failed pods immediately, without backoff."""
    yield from ()
    return plan, None


_TINY_NODE = with_only_resources(example_node("n1", "zone-a"), {"cpu": 100, "pods": 10})

DEFECT = Defect(
    id="D2",
    name="ds-kubelet-reject-hotloop",
    title="A kubelet rejects a DaemonSet pod for insufficient resources, and the controller "
    "recreates it in an endless loop without backoff.",
    source="kubernetes/kubernetes issues 30628 and 43846",
    model="kube",
    breaks=("daemonset_replaces_failed_pods_with_backoff",),
    faults="none (a node that is too small, and pods that bypass the scheduler)",
    config=KubeConfig(
        nodes=(_TINY_NODE,),
        objects=(with_pod_template(web_daemon_set(), node_name="n1"),),
    ),
    replaces=(
        Replacement(
            "wavetank.model.controllers.daemon_set.controller",
            "apply_failed_pod_backoff",
            apply_failed_pod_backoff,
        ),
    ),
)
