"""Simplified volume binder: marks every claim as Bound.

Stands in for ``pkg/controller/volume/persistentvolume`` and a storage class provisioner with
unlimited capacity. A claim is either pending or bound; no PersistentVolume object is created. It
runs only if the configuration lists it in ``controllers``.
"""

from __future__ import annotations

from wavetank.model.api.meta import is_deleting
from wavetank.model.api.storage import PersistentVolumeClaim, VolumeStatus
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.controller import Controller
from wavetank.model.client.effects import Reconciled, Reconciling, try_again
from wavetank.model.client.view import View
from wavetank.model.controllers.persistent_volume import BOUND
from wavetank.model.evolve import evolve
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Bind one pending claim."""
    claim = view.get(PersistentVolumeClaim, key)
    if claim is None or is_deleting(claim) or claim.status.phase == BOUND:
        return None
    status = VolumeStatus(BOUND, rest=claim.status.rest)
    response: Response = yield view.update_status(evolve(claim, status=status))
    return Reconciled(note="the claim is bound") if response.ok else try_again(response.reason)


SIMPLE_VOLUME_BINDER = Controller(
    name=ProcessName("persistentvolume-binder"),
    watches=(PersistentVolumeClaim.kind,),
    reconcile=reconcile,
)
