"""A replaced pod must not run again. A force-deleted pod is not counted."""

from wavetank.invariants.kube.apps.pod_safety import RunningPods, pod_name_runs_on_at_most_one_node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.observed import PodStarted, PodStopped
from wavetank.model.semantic_types import NodeName, Uid

N1, N2 = NodeName("n1"), NodeName("n2")
OLD, NEW = Uid("uid-1"), Uid("uid-2")


def violations_for(*history: PodStarted | PodStopped) -> list[str]:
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


def test_pod_that_stops_before_it_moves_is_accepted() -> None:
    stopped = PodStopped(N1, "default/db", OLD)
    assert (
        violations_for(
            PodStarted(N1, "default/db", OLD), stopped, PodStarted(N2, "default/db", NEW)
        )
        == []
    )


def test_old_pod_running_beside_its_replacement_is_reported() -> None:
    assert violations_for(PodStarted(N2, "default/db", NEW), PodStarted(N1, "default/db", OLD)) == [
        "node n1 starts pod default/db (uid-1), but node n2 is still running a pod with the same "
        "name, default/db (uid-2)"
    ]
