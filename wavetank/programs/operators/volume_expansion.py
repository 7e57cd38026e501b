"""A storage driver that expands volumes at once, so that an operator's resize code runs."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from attrs import evolve

from wavetank.model.api.json_text import to_canonical_json
from wavetank.model.api.object_codec import encode_object
from wavetank.model.apiserver.patch import MERGE_PATCH
from wavetank.model.assembled.served_cluster import DEFAULT_STORAGE_CLASS
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.observed import ApiEvent
from wavetank.programs.serve.faults import OTHER_CLIENT
from wavetank.programs.serve.session import Session


def with_volume_expansion(objects: tuple[Any, ...]) -> tuple[Any, ...]:
    """Return the objects, with expansion allowed by the StorageClass that wavetank has added."""
    return tuple(
        evolve(each, rest=each.rest.set("allowVolumeExpansion", True))
        if each == DEFAULT_STORAGE_CLASS
        else each
        for each in objects
    )


def resized_claim_keys(observed: Iterable[Any]) -> Iterator[str]:
    """Yield the keys of the claims whose requested size a write has changed."""
    for seen in observed:
        is_claim = isinstance(seen, ApiEvent) and seen.kind == "PersistentVolumeClaim"
        if is_claim and seen.before and seen.before.spec.resources != seen.obj.spec.resources:
            yield seen.key


def expand_volume(session: Session, key: str) -> None:
    """Give a bound claim and its volume the capacity that the claim requests."""
    claim = session.plane.stored_object("PersistentVolumeClaim", key)
    if claim is None or not (spec := encode_object(claim)["spec"]).get("volumeName"):
        return
    size = {"capacity": {"storage": spec["resources"]["requests"]["storage"]}}
    claims = f"/api/v1/namespaces/{claim.metadata.namespace}/persistentvolumeclaims"
    for path, patch in (
        (f"/api/v1/persistentvolumes/{spec['volumeName']}", {"spec": size}),
        (f"{claims}/{claim.metadata.name}/status", {"status": size}),
    ):
        body = to_canonical_json(patch)
        session.call(Call(OTHER_CLIENT, "PATCH", path, content_type=MERGE_PATCH, body=body))
