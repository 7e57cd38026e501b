"""Volumes are attached to the nodes whose pods want them, and detached when those are done.

Models ``pkg/controller/volume/attachdetach`` (attach_detach_controller.go, reconciler.go). Rules of
this file: what is attached stands in the status of its node (``volumesAttached``), and beside it
what its kubelet has mounted (``volumesInUse``), which alone keeps a volume there. One that a single
node may have is attached nowhere else before it is detached. A node that is not ready and does not
let go for six minutes has it taken away, whatever still writes there (``maxWaitForUnmount``).
A real controller keeps its own record of what it has attached (``ActualStateOfWorld``), which no
cache lets lag; this one asks the API server before it attaches.
"""

from __future__ import annotations

from wavetank.model.api.attachment import attached_to, claims_of, in_use_on, with_attached
from wavetank.model.api.claims import modes_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim
from wavetank.model.apiserver.requests import List, Response
from wavetank.model.client.asks import Recall, Reconciled, Reconciling, Remember
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.controllers.noticed import Noticed
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import program
from wavetank.model.sorts import ProcessName

LOOK = "volumes"

LONGEST_UNMOUNT = 360
"""Seconds that a node which is not ready is given to let go of a volume."""

SEVERAL_NODES = frozenset({"ReadOnlyMany", "ReadWriteMany"})
"""Access modes with which a volume may be on several nodes."""

Unwanted = FrozenMap[str, Noticed]
"""Since when a volume is wanted no longer on a node that has it, by ``node/volume``."""


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Detach what is wanted no longer, then attach what is."""
    since: Unwanted = yield Recall()
    nodes = {node.metadata.name: node for node in view.list(Node)}
    wanted = _wanted(view)
    has = {name: set(attached_to(node)) for name, node in nodes.items()}
    unwanted: dict[str, Noticed] = {}
    for name, node in nodes.items():
        for volume in attached_to(node):
            if volume in wanted.get(name, ()):
                continue
            began = since.get(f"{name}/{volume}", Noticed(view.now)).at
            if may_detach(node, volume, view.now - began):
                has[name].discard(volume)
            else:
                unwanted[f"{name}/{volume}"] = Noticed(began)
    taken = {volume for node in nodes.values() for volume in attached_to(node)}
    for name, volumes in wanted.items():
        for volume in volumes if name in nodes else ():
            if volume not in taken or _may_be_on_several(view.get(PersistentVolume, volume)):
                has[name].add(volume)
                taken.add(volume)
    yield Remember(FrozenMap(unwanted))
    if fresh := taken.difference(*map(attached_to, nodes.values())):
        listed: Response = yield List(Node.kind)
        if not listed.ok or any(fresh.intersection(attached_to(e.value)) for e in listed.obj):
            return Reconciled(1)
    for name, node in nodes.items():
        if has[name] != set(attached_to(node)):
            answer: Response = yield view.update_status(with_attached(node, has[name]))
            if not answer.ok:
                return Reconciled(1)
    waits = [each.at + LONGEST_UNMOUNT - view.now for each in unwanted.values()]
    return Reconciled(max(1, min(waits))) if waits else None


def may_detach(node: Node, volume: str, seconds: int) -> bool:
    """Whether a volume that is wanted no longer for so many seconds is taken from the node."""
    if volume not in in_use_on(node):
        return True
    return node.status.ready != "True" and seconds >= LONGEST_UNMOUNT


def _wanted(view: View) -> dict[str, set[str]]:
    """By node, the volumes that its pods want; a pod that is at its end wants none."""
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
    modes = () if volume is None else modes_of(volume)
    return not SEVERAL_NODES.isdisjoint(modes)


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
