"""Two pods must share a zone, and one of the nodes has no zone label."""

from tests.core.defects.upstream.nodes_support import N1, N2, ZONE, Run, pod
from wavetank.model.api.affinity import Affinity, PodAffinity, PodAffinityTerm
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap


def harm() -> str | None:
    term = PodAffinityTerm(LabelSelector(FrozenMap({"app": "web"})), ZONE)
    together = Affinity(pod_affinity=PodAffinity((term,)))
    unlabelled = evolve(N1, metadata=evolve(N1.metadata, labels=N1.metadata.labels.discard(ZONE)))
    run = Run(*(pod(name, app="web", affinity=together) for name in "ab"), nodes=(unlabelled, N2))
    run.rounds(2)
    nodes = [run.pod(name).spec.node_name for name in "ab"]
    if nodes != ["n2", "n2"]:
        return f"pods that must share a zone are on {nodes}, and n1 is in no zone"
    return None
