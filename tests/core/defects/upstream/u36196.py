"""Two nodes are drained in turn, and the budget allows one disruption."""

from tests.core.defects.upstream.batch_support import Run, budget, pod
from wavetank.model.api.meta import is_deleting
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import Drain


def harm() -> str | None:
    pods = pod("a", nodeName="n1"), pod("b", nodeName="n2")
    run = Run(*pods, budget(minAvailable=1), nodes=2, controllers=("disruption-controller",))
    run.rounds(2)
    run.do(Drain("n1"), CatchUp("kubectl"), CatchUp("disruption-controller"))
    run.do(Drain("n2"), CatchUp("kubectl"))
    if all(map(is_deleting, run.objects("Pod"))):
        return "both pods were evicted although minAvailable is 1"
    return None
