"""Rules between the fields of DRA objects. Models ``pkg/apis/resource/validation``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from wavetank.model.api.causes import FORBIDDEN, INVALID, Cause
from wavetank.model.api.json_mapping import Rest
from wavetank.model.api.struct_validation import StructRule
from wavetank.model.api.untyped_fields import items_of, text_of, within

Causes = Iterator[Cause]

MAX_ATTRIBUTES = 32


def _claim(claim: Rest, path: str) -> Causes:
    """Validate that constraints and configurations name requests of the claim."""
    names = []
    for _, request in items_of(claim, "requests"):
        names.append(name := text_of(request, "name"))
        names += (f"{name}/{text_of(e, 'name')}" for _, e in items_of(request, "firstAvailable"))
    for key in ("constraints", "config"):
        for number, entry in items_of(claim, key):
            for place, name in enumerate(entry.get("requests") or ()):
                if name not in names:
                    what = f"{name!r} is not a request of the claim ({', '.join(names) or 'none'})"
                    yield Cause(f"{path}.{key}[{number}].requests[{place}]", INVALID, what)


def _toleration(toleration: Rest, path: str) -> Causes:
    if toleration.get("operator") == "Exists" and toleration.get("value"):
        yield Cause(f"{path}.value", INVALID, "must be empty for the operator Exists")


def _slice(spec: Rest, path: str) -> Causes:
    for number, device in items_of(spec, "devices"):
        at = f"{path}.devices[{number}]"
        has_nodes = any(key in device for key in ("nodeName", "nodeSelector", "allNodes"))
        if has_nodes != bool(spec.get("perDeviceNodeSelection")):
            what = "must select nodes if, and only if, perDeviceNodeSelection is true"
            yield Cause(at, INVALID, what)
        capacity = within(device, "capacity")
        if len(within(device, "attributes")) + len(capacity) > MAX_ATTRIBUTES:
            yield Cause(
                at, INVALID, f"must have at most {MAX_ATTRIBUTES} attributes and capacities"
            )
        if ("bindingConditions" in device) != ("bindingFailureConditions" in device):
            yield Cause(at, INVALID, "bindingConditions and bindingFailureConditions go together")
        for name in () if device.get("allowMultipleAllocations") else capacity:
            if "requestPolicy" in within(capacity, name):
                what = "requires allowMultipleAllocations: true"
                yield Cause(f"{at}.capacity[{name}].requestPolicy", FORBIDDEN, what)


RULES: Mapping[str, StructRule] = {
    "resource/v1/DeviceClaim": _claim,
    "resource/v1/DeviceToleration": _toleration,
    "resource/v1/ResourceSliceSpec": _slice,
}
