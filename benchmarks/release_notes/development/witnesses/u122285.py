"""A node joins with a taint, which is then removed."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from tests.core.defects.upstream.batch_support import pod


def harm() -> str | None:
    run = Cluster(pod("a", nodeSelector={"kubernetes.io/hostname": "n2"}))
    run.rounds(1)
    run.add_tainted_node()
    if not run.pod("a").spec.node_name:
        return "a pod that node affinity rejected is not requeued when a new node loses its taint"
    return None
