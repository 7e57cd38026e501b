"""Detection of writes that may be based on objects older than their sender's cache.

A guarantee about a controller's decision first checks it against the stored objects. It also
accepts a decision that is right for the objects last delivered to the controller.

A process is *overtaken* if an event arrives in the middle of its sync. That sync may have read
versions that are neither stored nor last delivered, so its decision is exempt.
"""

from __future__ import annotations

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.kube.oracle.names import (
    HPA_CONTROLLER,
    NODE_LIFECYCLE_CONTROLLER,
    POD_GC,
    SCHEDULER_PROCESS,
)
from wavetank.invariants.kube.oracle.public_facts import (
    awaited_requests,
    has_custom_plugins,
    has_process,
    is_blocked_by_custom_plugin,
)
from wavetank.invariants.topics import Only
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Bind
from wavetank.model.client.observed import Answered, Notified
from wavetank.model.cluster.cluster import ControlPlane


@ghost(
    "kube",
    start=lambda plane: frozenset[str](),
    sees=(Notified, Answered),
    by=(SCHEDULER_PROCESS, HPA_CONTROLLER, NODE_LIFECYCLE_CONTROLLER, POD_GC),
    only=Only(requests=(Bind,), streams=("Pod", "Node", "Namespace", "Persistent", "Horizontal")),
)
def overtaken_processes(
    names: frozenset[str], before: ControlPlane, seen: Notified | Answered, after: ControlPlane
) -> frozenset[str]:
    """The processes that were in the middle of a sync when they last received an event.

    A failed binding counts as an event: the scheduler may have placed other pods around it.
    """
    name = seen.process
    if isinstance(seen, Answered):
        is_overtaken = name in names or bool(not seen.response.ok and awaited_requests(after, name))
    else:
        is_overtaken = bool(awaited_requests(before, name)) or (
            # A scheduler is also in the middle of a sync while a plugin makes a pod wait. The call
            # reports that for any pod, so one suffices.
            name.startswith(SCHEDULER_PROCESS)
            and has_custom_plugins(before, name)
            and any(
                is_blocked_by_custom_plugin(before, name, p) for p in before.objects(Pod.kind)[:1]
            )
        )
    # Add or remove the name, and keep the same set if nothing changes.
    return names if is_overtaken == (name in names) else names ^ {name}


def decided_on_delivered_state(plane: ControlPlane, writer: str, overtaken: frozenset[str]) -> bool:
    """Return whether the writer decided on nothing older than the objects last delivered to it.

    That is unknown for a write that its sender has given up, whose ``writer`` names no process.
    """
    return writer not in overtaken and has_process(plane, writer)
