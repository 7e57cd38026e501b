"""What no event tells a controller, in Kubernetes either: it waits for a resync, hours later.

Sources: client-go's reflector (a list tells the difference alone), and deployment_controller.go,
which handles no event of a pod but its deletion.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.kube.pods import has_ended
from wavetank.invariants.selection import selects
from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.client.observed import Notified, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.sorts import ProcessName

ACCOUNTS = ProcessName("serviceaccount-controller")
DEPLOYMENTS = ProcessName("deployment-controller")
REPLICA_SETS = ProcessName("replicaset-controller")
SETS = ProcessName("statefulset-controller")

Unwoken = frozenset[tuple[str, str]]
"""(controller, key of its work queue)."""


@ghost("kube", start=lambda plane: Unwoken(), sees=(ApiEvent, Notified, ReconcileBegan))
def unwoken(
    keys: Unwoken,
    before: ControlPlane,
    seen: ApiEvent | Notified | ReconcileBegan,
    after: ControlPlane,
) -> Unwoken:
    """What a controller has not looked at since a change that may never wake it."""
    if isinstance(seen, ReconcileBegan):
        return keys - {(seen.process, str(seen.key))} if keys else keys
    if isinstance(seen, ApiEvent):
        return keys.union(_gone_unseen(after, seen)) if seen.verb == "deleted" else keys
    if seen.process == DEPLOYMENTS and seen.stream == "Pod":
        return keys.union(_out_of_the_way(after, seen))
    if seen.process == REPLICA_SETS and seen.stream == "Pod":
        return keys.union(_with_a_new_orphan(after, seen))
    return keys


def _gone_unseen(plane: ControlPlane, seen: ApiEvent) -> Iterator[tuple[str, str]]:
    """It is gone before its maker has seen it, who has no expectations that would expire."""
    owner, namespace = controller_of(seen.obj), seen.obj.metadata.namespace
    if seen.kind == "ServiceAccount":
        maker, key = ACCOUNTS, namespace
    elif seen.kind == "Pod" and owner is not None and owner.kind == "StatefulSet":
        maker, key = SETS, f"{namespace}/{owner.name}"
    elif seen.kind == "ReplicaSet" and owner is not None and owner.kind == "Deployment":
        maker, key = DEPLOYMENTS, f"{namespace}/{owner.name}"
    else:
        return
    informer = plane.informers[seen.kind].get(maker) if seen.kind in plane.informers else None
    if informer is None:
        return
    shown = informer.objects.get(seen.key)
    if shown is None or shown.obj.metadata.uid != seen.uid:
        yield maker, key


def _out_of_the_way(plane: ControlPlane, seen: Notified) -> Iterator[tuple[str, str]]:
    """A pod that a Recreate waits for has ended, or was let go, and is still there."""
    for event in seen.events:
        if event.type != "MODIFIED" or has_ended(event.old):
            continue
        if has_ended(event.obj) or controller_of(event.obj) is None:
            rs = _manager(plane, event.old)
            owner = None if rs is None or rs.spec.replicas else _manager(plane, rs)
            if owner and owner.kind == "Deployment" and owner.spec.strategy.type == "Recreate":
                yield DEPLOYMENTS, key_of(owner)


def _with_a_new_orphan(plane: ControlPlane, seen: Notified) -> Iterator[tuple[str, str]]:
    """An orphan that a list shows in place of its namesake looks unchanged (``updatePod``)."""
    for event in seen.events:
        pod, old = event.obj, event.old
        if old is None or old.metadata.uid == pod.metadata.uid:
            continue
        if controller_of(pod) is None and controller_of(old) is None:
            for rs in plane.objects("ReplicaSet"):
                if selects(rs.spec.selector, pod.metadata.labels):
                    yield REPLICA_SETS, key_of(rs)


def _manager(plane: ControlPlane, obj: Any) -> Any:
    owner = controller_of(obj)
    if owner is None or owner.kind not in ("Deployment", "ReplicaSet"):
        return None
    return plane.object(owner.kind, f"{obj.metadata.namespace}/{owner.name}")
