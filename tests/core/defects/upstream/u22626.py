"""A user deletes the mirror pod of a static pod."""

from tests.core.defects.upstream.nodes_support import Run, pod
from wavetank.model.cluster.users import DeletePod


def harm() -> str | None:
    run = Run(static_pods=(pod("proxy", node_name="n1"),))
    run.rounds(2)
    run.do(DeletePod("default/proxy-n1"))
    run.rounds(10)
    if run.pod("proxy-n1").metadata.deletion_timestamp is not None:
        return "the mirror pod is still Terminating long after its grace period"
    return None
