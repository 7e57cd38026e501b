"""A dedicated node gets a second NoExecute taint, which is removed in time."""

from tests.core.defects.upstream.nodes_support import LIFECYCLE, N1, Run, pod
from wavetank.model.api.selectors import Taint, Toleration
from wavetank.model.cluster.rare_user_operations import TaintNode, UntaintNode
from wavetank.model.evolve import evolve


def harm() -> str | None:
    dedicated = evolve(N1, spec=evolve(N1.spec, taints=(Taint("dedicated", "", "NoExecute"),)))
    tolerations = (
        Toleration("dedicated", "Exists", effect="NoExecute"),
        Toleration("maintenance", "Exists", effect="NoExecute", toleration_seconds=60),
    )
    run = Run(
        pod("web", tolerations=tolerations),
        nodes=(dedicated,),
        controllers=("scheduler", LIFECYCLE),
        rare_user_operations=True,
    )
    run.rounds()
    run.do(TaintNode("n1"))
    run.rounds()
    run.do(UntaintNode("n1"))
    run.rounds(9)
    if run.pod("web") is None:
        return "the pod was evicted although it tolerates every taint of its node"
    return None
