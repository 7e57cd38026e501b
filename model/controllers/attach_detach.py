"""Attach/detach controller: attaches volumes to the nodes whose pods need them.

Models ``pkg/controller/volume/attachdetach`` (attach_detach_controller.go, reconciler.go). A node's
status lists its attached volumes (``volumesAttached``) and those its kubelet has mounted
(``volumesInUse``). Only a mount delays the detach of a volume that is no longer needed. A
single-node volume must be detached before it is attached elsewhere. If a node is not ready and does
not unmount within six minutes, the volume is force-detached, even if something still writes to it
(``maxWaitForUnmount``).

The real controller keeps its own record of attachments (``ActualStateOfWorld``), which is not
subject to cache lag. This model instead reads the nodes from the API server before it attaches.
It also lists volumes that need no attachment, such as NFS, but never makes them wait for a detach.
"""

from __future__ import annotations

from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim
from wavetank.model.api.volume_attachment import (
    attached_to,
    claims_of,
    in_use_on,
    is_attachable,
    with_attached,
)
from wavetank.model.api.volume_binding import modes_of
from wavetank.model.apiserver.requests import List, Response
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.effects import Recall, Reconciled, Reconciling, Remember
from wavetank.model.client.view import View
from wavetank.model.controllers.first_observed import Noticed
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName

LOOK = "volumes"

LONGEST_UNMOUNT = 360
"""Seconds to wait for a not-ready node to unmount a volume before force-detaching it."""

SEVERAL_NODES = frozenset({"ReadOnlyMany", "ReadWriteMany"})
"""Access modes that allow a volume to be attached to multiple nodes."""

Unwanted = FrozenMap[str, Noticed]
"""Time at which each attached volume stopped being needed, keyed by ``node/volume``."""


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Detach the volumes that are no longer needed, then attach the missing ones."""
    since: Unwanted = yield Recall()
    nodes = {node.metadata.name: node for node in view.list(Node)}
    wanted = _wanted(view)
    attached = {name: set(attached_to(node)) for name, node in nodes.items()}
    unwanted: dict[str, Noticed] = {}
    detaching: dict[str, Noticed] = {}
    for name, node in nodes.items():
        for volume in attached_to(node):
            if volume in wanted.get(name, ()):
                continue
            began = since.get(f"{name}/{volume}", Noticed(view.now)).at
            if may_detach(node, volume, view.now - began):
                attached[name].discard(volume)
                detaching[f"{name}/{volume}"] = Noticed(began)
            else:
                unwanted[f"{name}/{volume}"] = Noticed(began)
    taken = {volume for node in nodes.values() for volume in attached_to(node)}
    for name, volumes in wanted.items():
        for volume in volumes if name in nodes else ():
            if volume not in taken or _may_be_on_several(view.get(PersistentVolume, volume)):
                attached[name].add(volume)
                taken.add(volume)
    yield Remember(FrozenMap(unwanted))
    if fresh := taken.difference(*map(attached_to, nodes.values())):
        listed: Response = yield List(Node.kind)
        if not listed.ok or any(fresh.intersection(attached_to(e.value)) for e in listed.obj):
            return (yield from _retry(unwanted | detaching))
    for name, node in nodes.items():
        if attached[name] != set(attached_to(node)):
            response: Response = yield view.update_status(with_attached(node, attached[name]))
            if not response.ok:
                return (yield from _retry(unwanted | detaching))
    waits = [each.at + LONGEST_UNMOUNT - view.now for each in unwanted.values()]
    return Reconciled(max(1, min(waits))) if waits else None


def _retry(unwanted: dict[str, Noticed]) -> Reconciling:
    """Requeue after a failure. A detach that did not happen keeps the time of its request."""
    yield Remember(FrozenMap(unwanted))
    return Reconciled(1)


def may_detach(node: Node, volume: str, seconds: int) -> bool:
    """Return whether a volume that has not been needed for ``seconds`` can be detached."""
    if volume not in in_use_on(node):
        return True
    return node.status.ready != "True" and seconds >= LONGEST_UNMOUNT


def _wanted(view: View) -> dict[str, set[str]]:
    """Return the volumes that non-terminal pods need, by node name."""
    wanted: dict[str, set[str]] = {}
    for pod in view.list(Pod):
        if is_terminal(pod):
            continue
        for key in claims_of(pod):
            claim = view.get(PersistentVolumeClaim, key)
            if (
                claim is not None
                and claim.status.phase == "Bound"
                and "volumeName" in claim.spec.rest
            ):
                wanted.setdefault(pod.spec.node_name, set()).add(claim.spec.rest["volumeName"])
    return wanted


def _may_be_on_several(volume: PersistentVolume | None) -> bool:
    if volume is None:
        return False
    return not (is_attachable(volume) and SEVERAL_NODES.isdisjoint(modes_of(volume)))


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    return (LOOK,)


ATTACH_DETACH = Controller(
    name=ProcessName("attachdetach-controller"),
    watches=(Pod.kind, Node.kind, PersistentVolumeClaim.kind, PersistentVolume.kind),
    reconcile=reconcile,
    keys=_keys,
    start=FrozenMap(),
    for_kinds=("StorageClass", PersistentVolume.kind),
)
