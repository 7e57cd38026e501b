"""A node is removed between the creation and the scheduling of its daemon pod."""

from tests.core.defects.upstream.apps_support import DAEMON_SETS, Cluster, daemon_set
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.rare_user_operations import SwitchOff


def harm() -> str | None:
    run = Cluster((*DAEMON_SETS, "pod-garbage-collector"), daemon_set(), nodes=2)
    run.do(CatchUp("daemonset-controller"), SwitchOff("n2"))
    run.rounds(8)
    for pod in run.all("Pod"):
        if not pod.spec.node_name:
            return f"pod {key_of(pod)} stays Pending for a node that no longer exists"
    return None
