"""A pod's status never goes back: terminal phases are final, and restarts stay counted.

Source: Kubernetes documentation (Pod Lifecycle: pod phase, container states, pod conditions).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import sometimes, transition
from wavetank.invariants.kube.oracle.containers import (
    container_statuses,
    is_static_pod,
)
from wavetank.invariants.kube.oracle.missed_events import pods_restartable_from_stale_status
from wavetank.invariants.kube.oracle.names import KUBELET_PREFIX
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.invariants.kube.oracle.state import (
    ApiEvents,
    stored_keys,
    updated_objects,
    was_fault_injected,
)
from wavetank.invariants.kube.oracle.status_edits import (
    StatusEdits,
    edited_status_fields,
    was_edited,
)
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.interface import Action


@trigger("kube", sees=(ApiEvent,), of=(Pod.kind,))
def pod_terminated_without_its_kubelet(
    before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """A user or the pod garbage collector made a pod terminal, which its kubelet may not know."""
    if event.kind != Pod.kind or event.verb != "updated" or event.by.startswith(KUBELET_PREFIX):
        return False
    return (
        is_terminal(event.obj)
        and event.before.status.phase != event.obj.status.phase
        and (event.uid,)
    )


@transition(
    "kube",
    source="Pod lifecycle: Succeeded and Failed are final",
    ghosts=(pods_restartable_from_stale_status,),
    unless=pod_terminated_without_its_kubelet,
    sees=(ApiEvent,),
    of=("Pod",),
)
def pod_terminal_phase_is_final(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    forgotten: frozenset[str],
) -> Iterator[str]:
    """No component changes a pod's phase once it is Succeeded or Failed.

    There are three exceptions:

    - A restarted kubelet may act on a stale list (kubernetes issue 59848).
    - A kubelet may overwrite the phase that a user or the pod garbage collector has set. It keeps a
      terminal phase only if its cache shows it (``generateAPIPodStatus``); ``mergePodStatus`` in
      ``status_manager.go`` does not protect the stored one.
    - A rebooted node runs a finished static pod again, and reports that in the old mirror pod if it
      fails to replace it. This is a limit of the model. A real kubelet keeps the mirror pod, and
      the API server rejects a status that restarts a container against its restart policy
      (``ValidateContainerStateTransition``).
    """
    for event, old, new in updated_objects(observed):
        if not is_terminal(old) or old.status.phase == new.status.phase:
            continue
        if event.by.startswith(KUBECTL) or event.uid in forgotten:
            continue
        if not _is_mirror_after_node_crash(after, old):
            yield with_subject(
                # The trigger in `unless` exempts only the kubelet's own writes.
                event.uid if event.by.startswith(KUBELET_PREFIX) else None,
                f"pod {key_of(new)} went from the terminal phase {old.status.phase} to "
                f"{new.status.phase}",
            )


def _is_mirror_after_node_crash(plane: ControlPlane, pod: Pod) -> bool:
    machine = plane.machines.get(pod.spec.node_name)
    is_mirror = machine is not None and is_static_pod(machine, key_of(pod))
    return is_mirror and was_fault_injected(plane, "crash node")


@transition(
    "kube",
    source="Kubernetes documentation: Pod lifecycle",
    sees=(ApiEvent,),
    of=("Pod",),
    ghosts=(pods_restartable_from_stale_status, edited_status_fields),
    unless=pod_terminated_without_its_kubelet,
)
def container_restart_count_never_decreases(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: ApiEvents,
    forgotten: frozenset[str] = frozenset(),
    edits: StatusEdits = frozenset(),
) -> Iterator[str]:
    """A container's restartCount never decreases.

    One exception is a status write that the kubelet has abandoned. It has only a UID precondition,
    so the API server may apply it after a later one. The other is a pod that a kubelet removes and
    sets up again from an outdated status: after a stale list, or after it has overwritten a
    terminal phase that someone else set.
    """
    for event, old, new in updated_objects(observed):
        if not isinstance(new, Pod) or (
            event.is_abandoned and event.writer == f"kubelet-{new.spec.node_name}"
        ):
            continue
        if was_edited(edits, event.uid, "containerStatuses", "initContainerStatuses"):
            continue
        counts = {each.name: each.restart_count for each in container_statuses(old)}
        for each in container_statuses(new):
            if each.restart_count < counts.get(each.name, 0) and event.uid not in forgotten:
                yield with_subject(
                    event.uid,
                    f"restartCount of container {each.name} in pod {event.key} decreased from "
                    f"{counts[each.name]} to {each.restart_count}",
                )


@sometimes(
    "kube",
    source="Kubernetes documentation: Pod Lifecycle",
    each=stored_keys,
    needs=lambda plane: any(
        obj.kind == "Pod" and obj.spec.node_name
        for obj in (*plane.config.objects, *plane.config.edits)
    ),
)
def pod_in_terminal_phase(key: str, kv: KeyValue) -> bool:
    """A pod is in a terminal phase and is not being deleted."""
    return kv.value.kind == "Pod" and is_terminal(kv.value) and not is_deleting(kv.value)
