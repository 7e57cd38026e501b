"""Statuses with several writers: each writer of a Pod or Node status changes only its own fields.

Sources: Kubernetes documentation (Node Status; Pod Lifecycle) and API conventions (concurrency
control). Writes are compared with the stored object, so a write from a stale cache is detected.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.containers import container_statuses
from wavetank.invariants.kube.oracle.names import KUBELET_PREFIX, NODE_LIFECYCLE_CONTROLLER, POD_GC
from wavetank.invariants.kube.oracle.pod_health import required_readiness_gates
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.invariants.kube.oracle.state import ApiEvents, is_status_write, updated_objects
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action

_NODE_CONDITION_SUFFIXES = ("Ready", "Pressure")

OWNED_CONDITIONS = {
    (NODE_LIFECYCLE_CONTROLLER, "Pod"): ("Ready", "DisruptionTarget"),
    (NODE_LIFECYCLE_CONTROLLER, "Node"): _NODE_CONDITION_SUFFIXES,
    (POD_GC, "Pod"): ("DisruptionTarget",),
    (KUBELET_PREFIX, "Node"): _NODE_CONDITION_SUFFIXES,
}
"""The suffixes of the conditions that a writer may change, by its name prefix and the kind."""


def _changed_conditions(old: Pod | Node, new: Pod | Node) -> set[str]:
    return {each.type for each in set(old.status.conditions) ^ set(new.status.conditions)}


@transition(
    "kube",
    source="API conventions: concurrency control; Node Status",
    sees=(ApiEvent,),
    of=("Pod", "Node"),
)
def status_writers_preserve_foreign_fields(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ApiEvents
) -> Iterator[str]:
    """Node controllers keep what a kubelet reported about a pod, and other writers' conditions.

    A kubelet likewise keeps the conditions of its Node that it does not own, and the readiness
    gates of a pod that is not terminal.
    """
    for event, old, new in updated_objects(observed):
        if isinstance(new, Pod) and event.by.startswith(KUBELET_PREFIX) and not is_terminal(new):
            gates = required_readiness_gates(new.spec, ())
            for name in sorted(gates and gates & _changed_conditions(old, new)):
                yield f"{event.sentence()}: this changes the readiness gate {name}"
        for (writer, kind), owned_suffixes in OWNED_CONDITIONS.items():
            if kind != event.kind or not event.by.startswith(writer):
                continue
            if not is_status_write(event):
                continue
            for name in sorted(
                c for c in _changed_conditions(old, new) if not c.endswith(owned_suffixes)
            ):
                yield f"{event.sentence()}: this changes another writer's condition {name}"
            if isinstance(new, Node):
                continue
            if container_statuses(old) != container_statuses(new) or (
                writer != POD_GC and old.status.phase != new.status.phase
            ):
                yield f"{event.sentence()}: this overwrites the status that the kubelet reported"
