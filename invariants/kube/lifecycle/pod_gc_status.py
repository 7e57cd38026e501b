"""The pod garbage collector keeps the outcome of a pod that has finished.

Sources: Kubernetes documentation (Pod Lifecycle: garbage collection of Pods; Disruptions).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.names import POD_GC
from wavetank.invariants.kube.oracle.pods import is_disruption_target, is_terminal
from wavetank.invariants.kube.oracle.public_facts import last_delivered
from wavetank.invariants.kube.oracle.stale_decisions import (
    decided_on_delivered_state,
    overtaken_processes,
)
from wavetank.invariants.kube.oracle.state import ApiEvents
from wavetank.invariants.topics import Only
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


@transition(
    "kube",
    source="Kubernetes documentation: Pod Lifecycle, garbage collection of Pods; Disruptions, "
    "pod disruption conditions",
    sees=(ApiEvent,),
    of=(Pod.kind,),
    only=Only(verbs=("updated",), writers=(POD_GC,)),
    ghosts=(overtaken_processes,),
)
def podgc_marks_no_finished_pod_as_disrupted(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: ApiEvents,
    overtaken: frozenset[str],
) -> Iterator[str]:
    """The pod garbage collector adds no DisruptionTarget condition to a pod that has finished.

    A Job's pod failure policy would take the pod's own failure for a disruption.
    """
    for event in observed:
        is_marked = is_disruption_target(event.obj) and not is_disruption_target(event.before)
        if (
            is_marked
            and is_terminal(event.before)
            and decided_on_delivered_state(before, event.by, overtaken)
        ):
            cached = last_delivered(before, event.by, Pod.kind, event.key)
            if cached is not None and is_terminal(cached):
                yield (
                    f"{event.sentence()}: it gets the condition DisruptionTarget, although it had "
                    f"already {event.before.status.phase}"
                )
