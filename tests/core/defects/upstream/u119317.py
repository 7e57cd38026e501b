"""A DaemonSet with maxSurge=1 is updated after one node got a NoSchedule taint."""

from tests.core.defects.upstream.apps_support import DAEMON_SETS, Cluster, daemon_set, image_of
from wavetank.model.api.daemon_set import DaemonSetUpdateStrategy, RollingUpdateDaemonSet
from wavetank.model.api.selectors import Taint
from wavetank.model.cluster.rare_user_operations import TaintNode
from wavetank.model.cluster.users import RollOut


def harm() -> str | None:
    web = daemon_set(
        update_strategy=DaemonSetUpdateStrategy(rolling_update=RollingUpdateDaemonSet(1, 0))
    )
    run = Cluster(DAEMON_SETS, web, nodes=2, taints=(Taint("retired", "", "NoSchedule"),))
    run.rounds(2)
    run.do(TaintNode("n1"), RollOut("DaemonSet default/web", "web:2"))
    run.rounds(6)
    if [image_of(pod) for pod in run.all("Pod") if pod.spec.node_name == "n2"] != ["web:2"]:
        return "the pod on the untainted node n2 is never updated"
    return None
