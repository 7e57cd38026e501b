"""The steps of the sessions that are derived from the sample objects and schemas."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, TypeAlias

from wavetank.invariants.kube.oracle.api_defaults import defaulted
from wavetank.invariants.kube.oracle.api_objects import (
    at,
    field_of,
    type_of,
)
from wavetank.invariants.kube.oracle.api_updates import update_errors
from wavetank.invariants.kube.oracle.api_validation import object_errors
from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.schema.openapi import struct, struct_of
from wavetank.search.generation.api.field_overrides import (
    Probe,
    changed,
    field_probes,
    is_dependent,
    is_gated,
    other_value,
    packed,
    qualified,
    sample_objects,
)
from wavetank.search.generation.api.samples import sample_file, samples

Step: TypeAlias = tuple[str, Any]
"""A command and its body, as described in ``sessions.yaml``."""


def _as_stored(obj: Any) -> Any:
    return defaulted(obj, None, lambda _: {}) | {"status": obj.get("status")}


def _is_valid(obj: Any) -> bool:
    return not any(object_errors(_as_stored(obj)))


def _patch(old: Any, new: Any) -> Any:
    """Return the merge patch between two values."""
    if not isinstance(old, dict) or not isinstance(new, dict):
        return new
    return {k: _patch(old.get(k), new.get(k)) for k in old | new if old.get(k) != new.get(k)}


def _probes(index: int, *, of_status: bool) -> Iterator[list[Probe]]:
    for probes in field_probes()[index]:
        yield [each for each in probes if all(p[0] == "status" for p in each) == of_status]


def _is_first_of_kind(index: int) -> bool:
    objects = sample_objects()
    return all(each["kind"] != objects[index]["kind"] for each in objects[:index])


def variant_steps(index: int) -> Iterator[Step]:
    """Create the valid and invalid variants of a sample object, in dry runs."""
    obj = changed(sample_objects()[index], {("status",): None})
    malformed, others = _probes(index, of_status=False)
    if _is_first_of_kind(index) and obj["metadata"]["name"][0] == "x":
        others += ({("metadata", "name"): each} for each in ("a." + "b" * 62, "A:b"))
    valid, invalid = packed(obj, others, _is_valid)
    yield from (("create?dryRun=All", each) for each in valid)
    yield "use", obj
    for each in (*invalid, *(changed(obj, probe) for probe in malformed)):
        yield "mistake", each


def _update_probes(index: int, stored: Any) -> Iterator[Probe]:
    """Change each top-level spec field, in the first object of its kind that has or may have it."""
    obj = sample_objects()[index]
    path = ("spec",) if "spec" in obj else ()
    type = field_of(type_of(obj), "spec").type if path else type_of(obj)
    specs = [
        e.get("spec", e)
        for e in sample_objects()
        if e["kind"] == obj["kind"] and type_of(e) == type_of(obj)
    ]
    for key, field in struct(type).items():
        host = next((each for each in specs if key in each), specs[0])
        is_chosen = host is obj.get("spec", obj) and (key in host or "/" not in field.type)
        if not is_chosen or key in ("apiVersion", "kind", "metadata", "template"):
            continue
        value = other_value(type, key, stored.get("spec", stored).get(key))
        if value is not None and not is_gated(type, key) and not is_dependent(qualified(type, key)):
            yield {(*path, key): value}


def _status_steps(index: int, spec_change: Any) -> Iterator[Step]:
    """Write the status where it must be ignored and where it counts, and vary its fields."""
    obj = sample_objects()[index]
    status = {"status": obj["status"]}
    yield "apply?fieldManager=b&dryRun=All", status
    yield "merge/status", status | spec_change
    malformed, others = _probes(index, of_status=True)
    valid, invalid = packed(obj, others, _is_valid)
    for each in (*valid, *invalid, *(changed(obj, probe) for probe in malformed)):
        yield "merge/status?dryRun=All", _patch(obj, each)


def life_cycle_steps(index: int) -> Iterator[Step]:
    """Create, update, list, convert and delete a sample object."""
    obj = sample_objects()[index]
    old = _as_stored(obj)

    def is_allowed(new: Any) -> bool:
        new = _as_stored(new)
        return not any(object_errors(new)) and not any(update_errors(old, new, ""))

    valid, invalid = packed(obj, _update_probes(index, old), is_allowed)
    patches = [_patch(obj, each) for each in (*valid, *invalid)]
    yield "create", obj
    yield from (("merge?dryRun=All", each) for each in patches)
    if "status" in obj:
        yield from _status_steps(index, patches[0] if patches else {})
    yield "put", None
    if _is_first_of_kind(index):
        yield "apply?fieldManager=a&dryRun=All", {"metadata": {"labels": {"applied": "a"}}}
    for path in sample_file("sessions")["selectable"].get(type_of(obj), "").split():
        if (value := at(obj, path)) is not None:
            yield f"list?fieldSelector={path}={json.dumps(value).strip(chr(34))}", None
    row = KINDS[obj["kind"]]
    for version in (row.api_version, *row.served):
        if version != obj["apiVersion"] and struct_of(version, row.kind):
            yield "use", obj | {"apiVersion": version}
            yield "merge", {"metadata": {"labels": {"converted": "a"}}}
    yield "delete", {"propagationPolicy": "Background"}


def _definition(fields: Any) -> Any:
    part = {"type": "object", "properties": fields | {"other": {"type": "integer"}}}
    schema = {"type": "object", "properties": {"spec": part, "status": part}}
    version = {"name": "v1", "served": True, "storage": True, "subresources": {"status": {}}}
    spec = {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "rafts", "kind": "Raft"},
        "versions": [version | {"schema": {"openAPIV3Schema": schema}}],
    }
    return {
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "rafts.example.com"},
        "spec": spec,
    }


def schema_steps() -> Iterator[Step]:
    """Store values under a lax schema, tighten it, and then write each value (ratcheting)."""
    written = sample_file("sessions")
    for schema in written["odd_schemas"]:
        yield "create?dryRun=All", _definition({"a": schema})
    yield (
        "create?dryRun=All",
        _definition({f"f{n}": e[0] for n, e in enumerate(samples("ruled", ""))}),
    )
    cases = {f"f{number}": each for number, each in enumerate(written["schemas"])}
    stale = {key: each[-1] for key, each in cases.items()}
    lax = _definition({key: {"x-kubernetes-preserve-unknown-fields": True} for key in cases})
    raft = {"apiVersion": "example.com/v1", "kind": "Raft"}
    yield "create", lax
    yield "create", raft | {"spec": stale}
    yield "merge/status", {"status": stale}
    yield "use", lax
    yield "merge", _definition({key: each[0] for key, each in cases.items()})
    yield "use", raft
    for verb, part in (("merge", "spec"), ("merge/status", "status")):
        yield verb, {part: {"other": 1}}
        yield f"{verb}?dryRun=All", {part: {key: each[1] for key, each in cases.items()}}
        for key, each in cases.items():
            if isinstance(each[-1], list):
                yield f"{verb}?dryRun=All", {part: {key: [*each[1][:1], *each[-1]]}}
    for key, each in cases.items():
        yield from (("try", {"spec": {key: value}}) for value in each[2:])
