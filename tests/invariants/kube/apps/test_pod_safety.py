"""A replaced pod must not run again. A force-deleted pod is not counted."""

from wavetank.invariants.kube.apps.pod_safety import RunningPods, pod_name_runs_on_at_most_one_node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.observed import PodStarted, PodStopped
from wavetank.model.semantic_types import NodeName, Uid

N1, N2 = NodeName("n1"), NodeName("n2")
OLD, NEW = Uid("uid-1"), Uid("uid-2")


def said(*history: PodStarted | PodStopped) -> list[str]:
    """All that is said of a history."""
    running: RunningPods = FrozenMap()
    found = []
    for seen in history:
        step = pod_name_runs_on_at_most_one_node(running, seen)
        while True:
            try:
                found.append(next(step))
            except StopIteration as end:
                running = end.value
                break
    return found


def test_a_pod_that_moves_stops_first() -> None:
    stopped = PodStopped(N1, "default/db", OLD)
    assert said(PodStarted(N1, "default/db", OLD), stopped, PodStarted(N2, "default/db", NEW)) == []


def test_the_past_comes_back_beside_the_present() -> None:
    assert said(PodStarted(N2, "default/db", NEW), PodStarted(N1, "default/db", OLD)) == [
        "node n1 starts pod default/db (uid-1), but node n2 is still running a pod with the same "
        "name, default/db (uid-2)"
    ]
