"""A best-effort pod is scheduled on unevenly used nodes."""

from benchmarks.release_notes.development.witnesses.support import Cluster, requesting
from tests.core.defects.upstream.batch_support import pod


def harm() -> str | None:
    run = Cluster(nodes=2)
    size = run.get("Node", "n1").status.allocatable
    for node, cpu, memory in (("n1", 50, 1), ("n2", 35, 35)):
        containers = requesting(
            cpu=f"{size['cpu'] * cpu // 100}m", memory=str(size["memory"] * memory // 100)
        )
        run.create(pod(node, nodeName=node, containers=containers))
    run.create(pod("a"))
    run.rounds(1)
    if run.pod("a").spec.node_name != "n1":
        return "balanced allocation draws pods without requests to the most evenly used node"
    return None
