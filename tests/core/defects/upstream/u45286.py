"""A pod finishes, and a pod on another node then needs its volume."""

from tests.core.defects.upstream.nodes_support import (
    ATTACHER,
    BINDER,
    N1,
    N2,
    Run,
    claim,
    pod,
    storage_class,
)
from wavetank.model.api.pod import is_terminal
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.users import Apply


def harm() -> str | None:
    run = Run(
        storage_class(),
        claim("data"),
        pod("first", claim_name="data", node_name="n1", restart_policy="Never"),
        nodes=(N1, N2),
        controllers=(BINDER, ATTACHER),
        edits=(pod("second", claim_name="data", node_name="n2"),),
    )
    run.rounds(4)
    assert is_terminal(run.pod("first"))
    run.do(Apply("Pod default/second"))
    run.rounds(2)
    run.do(PassTime(310), PassTime(60))
    run.rounds(3)
    if not run.running("n2"):
        return "the second pod cannot start, because the volume stays attached for a finished pod"
    return None
