"""Extra validation for HTTP requests and manifests, not applied to objects built in Python.

Models parts of pkg/apis/*/validation. These rules either depend on the request's API version or
concern fields that objects inside the simulation may omit.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.codec import encode
from wavetank.model.api.event_validation import STRICT, strictly
from wavetank.model.api.kinds import causes_of_new
from wavetank.model.api.label_validation import among
from wavetank.model.api.pod_validation import sleeps_fit
from wavetank.model.api.time_zones import ZONES
from wavetank.model.api.workload_validation import new_stateful_set


def causes_of_sent(obj: Any, api_version: str) -> Iterator[Cause]:
    """Yield all validation errors of a new object; ``api_version`` is "" for simulated clients."""
    yield from causes_of_new(obj)
    if api_version:
        yield from asked_of_clients(None, obj, api_version)


def asked_of_clients(old: Any, new: Any, api_version: str) -> Iterator[Cause]:
    """Yield the extra validation errors for external clients. ``old`` is None on create."""
    if api_version == STRICT:
        yield from strictly(old, new)
    if new.kind == "HorizontalPodAutoscaler":
        target = new.spec.scale_target_ref
        is_new = old is None or old.spec.scale_target_ref != target
        has_group = "/" in encode(target).get("apiVersion", "")
        if is_new and not has_group and target.kind != "ReplicationController":
            message = "must include the API group, as in apps/v1"
            yield Cause("spec.scaleTargetRef.apiVersion", INVALID, message)
    if new.kind == "StatefulSet" and old is None:
        yield from new_stateful_set(new)
    if hasattr(new, "spec") and (old is None or old.spec != new.spec):
        yield from _of_spec(new)
    if new.kind == "CustomResourceDefinition" and old is not None:
        names = [each.name for each in new.spec.versions]
        for number, name in enumerate(old.status.rest.get("storedVersions", ())):
            if name not in names:
                message = f"{name} was a storage version and must remain in spec.versions"
                yield Cause(f"status.storedVersions[{number}]", INVALID, message)
    for number, owner in enumerate(new.metadata.owner_references):
        if owner.api_version.count("/") > 1 or owner.api_version.endswith("/"):
            at = f"metadata.ownerReferences[{number}].apiVersion"
            yield Cause(at, INVALID, "expected an API version like v1 or apps/v1")


def _of_spec(new: Any) -> Iterator[Cause]:
    if new.kind == "Pod":
        yield from sleeps_fit(new.spec, "spec")
    elif hasattr(new.spec, "template"):
        yield from sleeps_fit(new.spec.template.spec, "spec.template.spec")
    if new.kind == "Job" and new.spec.pod_failure_policy is not None:
        yield from among(new.spec.pod_replacement_policy, ("Failed",), "spec.podReplacementPolicy")
    if new.kind == "CronJob":
        zone = encode(new.spec).get("timeZone")
        if zone and zone not in ("Local", *ZONES.split()):
            yield Cause("spec.timeZone", INVALID, f"unknown time zone {zone!r}")
