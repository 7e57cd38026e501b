"""A node joins with a taint, which is then removed."""

from benchmarks.release_notes.development.witnesses.support import Cluster, away_from
from tests.core.defects.upstream.batch_support import pod


def harm() -> str | None:
    run = Cluster(pod("b", nodeName="n1"), pod("a", affinity=away_from("web")))
    run.rounds(1)
    run.add_tainted_node()
    if not run.pod("a").spec.node_name:
        return (
            "the inter-pod affinity and volume plugins requeue no pod when a new node"
            " loses its taint"
        )
    return None
