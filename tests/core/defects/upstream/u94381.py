"""A node with an unready pod is drained while another pod satisfies the budget."""

from tests.core.defects.upstream.batch_support import Run, budget, pod
from wavetank.model.cluster.users import Drain


def harm() -> str | None:
    pods = pod("a", nodeName="n1"), pod("b", nodeName="n2", image="web:bad")
    run = Run(*pods, budget(minAvailable=1), nodes=2, controllers=("disruption-controller",))
    run.rounds(2)
    run.do(Drain("n2"))
    run.rounds(4)
    if run.get("Pod", "default/b") is not None:
        return "the drain is blocked by an unready pod that does not count toward the budget"
    return None
