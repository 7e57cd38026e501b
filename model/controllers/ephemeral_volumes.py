"""Ephemeral volume controller: creates a claim for each generic ephemeral volume of a pod.

Models ``pkg/controller/volume/ephemeral``. The pod owns the claim, so the garbage collector deletes
it with the pod. Work queue keys are pods.
"""

from __future__ import annotations

from wavetank.model.api.json_mapping import UntypedFields, thaw
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import is_deleting, split_namespace_key
from wavetank.model.api.object_codec import decode_object
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.api.untyped_fields import nested_object
from wavetank.model.api.volume_attachment import ephemeral_claim_templates
from wavetank.model.apiserver.requests import Create, Response
from wavetank.model.client.controller import Controller, WatchEvent, owner_keys_for_event
from wavetank.model.client.effects import Reconciling, requeue_after_error
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Create the missing claims of one pod."""
    pod = view.get(Pod, key)
    if pod is None or is_deleting(pod):
        return None
    for claim_key, template in ephemeral_claim_templates(pod):
        if view.get(PersistentVolumeClaim, claim_key) is None:
            created: Response = yield Create(build_ephemeral_pvc(pod, claim_key, template))
            if not created.ok:
                return requeue_after_error(created)
    return None


def build_ephemeral_pvc(pod: Pod, key: str, template: UntypedFields) -> PersistentVolumeClaim:
    """Return the claim with this key, which the pod owns."""
    namespace, name = split_namespace_key(key)
    metadata = thaw(nested_object(template, "metadata")) | {"name": name, "namespace": namespace}
    without_spec = {"apiVersion": "v1", "kind": PersistentVolumeClaim.kind, "metadata": metadata}
    claim: PersistentVolumeClaim = decode_object(
        without_spec | {"spec": thaw(nested_object(template, "spec"))}
    )
    return evolve(claim, metadata=evolve(claim.metadata, owner_references=(owner_of(pod),)))


def _keys_for_event(view: View, event: WatchEvent) -> tuple[str, ...]:
    if event.kind == Pod.kind:
        return (event.key,) if any(ephemeral_claim_templates(event.obj)) else ()
    # A deleted claim may be needed by a new pod with the name of its former owner.
    return owner_keys_for_event(Pod.kind, event) if event.type == "DELETED" else ()


EPHEMERAL_VOLUME_CONTROLLER = Controller(
    name=ProcessName("ephemeral-volume-controller"),
    watches=(Pod.kind, PersistentVolumeClaim.kind),
    reconcile=reconcile,
    keys=_keys_for_event,
)
