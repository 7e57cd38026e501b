"""What is asked of clients over HTTP, and not of the objects that worlds are written with.

Models parts of pkg/apis/*/validation. Rules of this file: they depend on the version that is asked
in, or are about what a world may leave unsaid.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.codec import encode
from wavetank.model.api.event_validation import STRICT, strictly


def asked_of_clients(old: Any, new: Any, api_version: str) -> Iterator[Cause]:
    """What else is wrong with an object; ``old``: what it was, None for a new one."""
    if api_version == STRICT:
        yield from strictly(old, new)
    if new.kind == "HorizontalPodAutoscaler":
        target = new.spec.scale_target_ref
        is_new = old is None or old.spec.scale_target_ref != target
        has_group = "/" in (encode(target).get("apiVersion") or "")
        if is_new and not has_group and target.kind != "ReplicationController":
            what = "expected one with its group, like apps/v1"
            yield Cause("spec.scaleTargetRef.apiVersion", INVALID, what)
    for number, owner in enumerate(new.metadata.owner_references):
        if owner.api_version.count("/") > 1:
            at = f"metadata.ownerReferences[{number}].apiVersion"
            yield Cause(at, INVALID, "expected one like v1 or apps/v1")
