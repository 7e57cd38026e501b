"""Generic invariant for field pruning: the API server drops unknown fields and returns 200."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.own.sources import PRUNING_SOURCE
from wavetank.invariants.own.tracking import controller_for_process
from wavetank.model.api.custom_resources import CustomResource, CustomResourceDefinition
from wavetank.model.api.kinds import kinds_from_crd
from wavetank.model.api.meta import key_of
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.structural.prune_and_default import prune_and_default_object
from wavetank.model.apiserver.requests import Create, Update, UpdateStatus
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Action


@transition("kube", source=PRUNING_SOURCE, sees=(Asked,))
def controller_writes_only_fields_in_crd_schema(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Asked, ...]
) -> Iterator[str]:
    """Every field that a controller writes to a custom resource is in the CRD's schema."""
    for call in observed:
        if not isinstance(call.request, Create | Update | UpdateStatus):
            continue
        obj = call.request.obj
        if isinstance(obj, CustomResource) and controller_for_process(call.process):
            for path in _pruned_fields(after, obj):
                yield (
                    f"{call.process} writes {path} of {obj.kind} {key_of(obj)}, but the API "
                    "server silently prunes it, because the schema has no such field; fix the "
                    "field name, or add the field to the CustomResourceDefinition"
                )


def _pruned_fields(plane: ControlPlane, obj: CustomResource) -> Iterator[str]:
    """Yield the paths of the object's fields that its CRD's schema does not have."""
    for definition in plane.objects(CustomResourceDefinition.kind):
        for version_and_kind, kind_info in kinds_from_crd(definition):
            if (
                version_and_kind == (obj.api_version, obj.custom_kind)
                and kind_info.schema is not None
            ):
                data = {name: value for name, value in encode_object(obj).items() if value}
                yield from prune_and_default_object(data, kind_info.schema)[1]
