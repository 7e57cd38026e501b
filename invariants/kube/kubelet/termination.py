"""Pod termination: a Pod object is removed only after its containers have stopped.

Source: Kubernetes documentation (Pod Lifecycle: Termination of Pods).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.names import KUBELET_PREFIX
from wavetank.invariants.topics import Only
from wavetank.model.apiserver.requests import UpdateStatus
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


@transition(
    "kube",
    source="status_manager.go: canBeDeleted",
    sees=(ApiEvent,),
    of=("Pod",),
    only=Only(verbs=("deleted",), writers=(KUBELET_PREFIX,)),
)
def kubelet_removes_pod_only_after_containers_stop(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A kubelet removes a Pod object only after the pod's containers have stopped."""
    for seen in observed:
        if _completes_forced_deletion(seen):
            continue
        machine = after.machines[seen.writer.removeprefix(KUBELET_PREFIX)]
        sandbox = machine.pods.get(seen.uid)
        if sandbox is not None and sandbox.state != "stopped":
            yield f"{seen.sentence()} while its containers are still {sandbox.state}"


def _completes_forced_deletion(seen: ApiEvent) -> bool:
    """Return whether a status update has removed an object that is being deleted by force.

    A forced deletion first stores a grace period of 0, and then removes the object. Any update in
    between removes it instead (``ShouldDeleteDuringUpdate`` in k8s.io/apiserver's ``store.go``).
    """
    is_forced = seen.before.metadata.deletion_grace_period_seconds == 0
    return is_forced and isinstance(seen.request, UpdateStatus)
