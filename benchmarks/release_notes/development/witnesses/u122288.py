"""A node joins with a taint, which is then removed."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from tests.core.defects.upstream.batch_support import pod


def harm() -> str | None:
    run = Cluster()
    run.patch("/api/v1/nodes/n1", spec={"unschedulable": True})
    run.rounds(1)
    run.create(pod("a"))
    run.rounds(1)
    run.add_tainted_node()
    if not run.pod("a").spec.node_name:
        return (
            "a pod that found only cordoned nodes is not requeued when a new node loses its taint"
        )
    return None
