"""PVC and PV protection controllers: delay deletion of claims and volumes that are in use.

Models ``pkg/controller/volume/pvcprotection`` and ``pvprotection``. A claim is in use while a
scheduled pod references it, even a terminal pod. A volume is in use while it is bound. An object
that was created without the protection finalizer gets it here.
"""

from __future__ import annotations

from wavetank.model.api.meta import KubeObject, is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim
from wavetank.model.api.volume_attachment import claims_of
from wavetank.model.apiserver.admission.storage_in_use import FINALIZERS, protected
from wavetank.model.apiserver.requests import List, Response
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.effects import Reconciled, Reconciling, try_again
from wavetank.model.client.view import View
from wavetank.model.controllers.persistent_volume import BOUND
from wavetank.model.evolve import evolve
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName


@program
def reconcile_claim(view: View, key: str) -> Reconciling:
    """Add a claim's protection finalizer, or remove it once the claim is terminating and unused."""
    claim = view.get(PersistentVolumeClaim, key)
    if claim is None:
        return None
    is_used = False
    if is_deleting(claim):  # list live: the cache may not have the pod yet
        pods: Response = yield List(Pod.kind, f"{claim.metadata.namespace}/")
        if not pods.ok:
            return try_again(pods.reason)
        is_used = any(e.value.spec.node_name and key in claims_of(e.value) for e in pods.obj)
    return (yield from _held(view, claim, is_used))


@program
def reconcile_volume(view: View, key: str) -> Reconciling:
    """Add a volume's protection finalizer, or remove it once it is terminating and unbound."""
    volume = view.get(PersistentVolume, key)
    if volume is None:
        return None
    return (yield from _held(view, volume, volume.status.phase == BOUND))


def _held(view: View, obj: KubeObject, is_used: bool) -> Reconciling:
    name, metadata = FINALIZERS[obj.kind], obj.metadata
    if not is_deleting(obj):
        wanted = protected(obj)
    elif is_used:
        return Reconciled(note="still in use")
    else:
        finalizers = tuple(each for each in metadata.finalizers if each != name)
        wanted = evolve(obj, metadata=evolve(metadata, finalizers=finalizers))
    if wanted.metadata.finalizers == metadata.finalizers:
        return None
    response: Response = yield view.update(wanted)
    return Reconciled() if response.ok or response.code == 404 else try_again(response.reason)


def _claims(view: View, event: WatchEvent) -> tuple[str, ...]:
    """Return the claims to enqueue. After a relist, ``old`` may be another pod of the same name."""
    if event.kind == PersistentVolumeClaim.kind:
        return (event.key,)
    return tuple(key for pod in (event.obj, event.old) if pod for key in claims_of(pod))


CLAIM_PROTECTION = Controller(
    name=ProcessName("persistentvolumeclaim-protection-controller"),
    watches=(PersistentVolumeClaim.kind, Pod.kind),
    reconcile=reconcile_claim,
    keys=_claims,
)

VOLUME_PROTECTION = Controller(
    name=ProcessName("persistentvolume-protection-controller"),
    watches=(PersistentVolume.kind,),
    reconcile=reconcile_volume,
    keys=lambda view, event: (event.key,),
)
