"""A pending pod loses the label that an anti-affinity term matches."""

from benchmarks.release_notes.development.witnesses.support import CORE, Cluster, away_from
from tests.core.defects.upstream.batch_support import pod


def harm() -> str | None:
    run = Cluster(pod("loner", nodeName="n1", affinity=away_from("web")), pod("a"))
    run.rounds(2)
    run.patch(f"{CORE}/pods/a", metadata={"labels": {"app": "other"}})
    run.rounds(3)
    if not run.pod("a").spec.node_name:
        return "a pod that inter-pod affinity rejected is not requeued when its own labels change"
    return None
