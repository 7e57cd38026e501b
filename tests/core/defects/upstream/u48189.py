"""A node that runs a daemon pod gets a NoSchedule taint."""

from tests.core.defects.upstream.apps_support import DAEMON_SETS, Cluster, daemon_set
from wavetank.model.api.selectors import Taint
from wavetank.model.cluster.rare_user_operations import TaintNode


def harm() -> str | None:
    run = Cluster(DAEMON_SETS, daemon_set(), taints=(Taint("dedicated", "", "NoSchedule"),))
    run.rounds(2)
    assert run.all("Pod")
    run.do(TaintNode("n1"))
    run.rounds(2)
    if not run.all("Pod"):
        return "a NoSchedule taint removed the running daemon pod"
    return None
