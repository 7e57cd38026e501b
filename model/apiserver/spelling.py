"""Where a real API server writes an object otherwise than the model keeps it.

Models the JSON encoding of k8s.io/api, and the conversions of ``pkg/apis/core/v1`` that keep two
fields equal. Rules of this file: what :func:`spell_out` adds is gone again after :func:`as_kept`,
so an object that is sent back as it was told is no change. Data is changed in place.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any

from wavetank.model.api.batch import CronJob, JobSpec
from wavetank.model.api.codec import encode
from wavetank.model.api.pod import PodStatus
from wavetank.model.api.schema.openapi import struct, struct_of
from wavetank.model.api.schema.unset import unset
from wavetank.model.api.wire import ABSENT
from wavetank.model.apiserver.json_patch import copied
from wavetank.model.apiserver.release import Release
from wavetank.model.evolve import evolve

_METADATA = "meta/v1/ObjectMeta"
_OF_JOBS = ("backoffLimit", "completionMode", "podReplacementPolicy", "suspend")
"""Defaults that a Job has, and its template in a CronJob has not."""


def spell_out(data: dict[str, Any], obj: Any, release: Release) -> None:
    """Make the JSON data of a built-in object what a real server writes."""
    name = struct_of(data["apiVersion"], data["kind"])
    if name is not None:
        _say_unset(data, name, release.writes_no_creation_time)
    if obj.kind == "Job":
        data["spec"].setdefault("manualSelector", False)
    elif obj.kind == "Pod" and data["status"].get("podIP"):
        data["status"].setdefault("podIPs", [{"ip": data["status"]["podIP"]}])
    elif isinstance(obj, CronJob):
        made, usual = data["spec"]["jobTemplate"]["spec"], encode(JobSpec())
        for key in _OF_JOBS:
            if key not in obj.spec.job_template.spec.rest and made.get(key) == usual[key]:
                del made[key]
    for kind, *path in release.untold:
        if kind == obj.kind:
            _leave_out(data, path)


def as_kept(obj: Any) -> Any:
    """An object that was just decoded, without what only :func:`spell_out` says."""
    if obj.kind == "Job" and obj.spec.rest.get("manualSelector") is False:
        rest = obj.spec.rest.discard("manualSelector")
        return evolve(obj, spec=evolve(obj.spec, rest=rest))
    if obj.kind == "Pod" and "podIPs" in obj.status.rest:
        return evolve(obj, status=_with_first_address(obj.status))
    if not isinstance(obj, CronJob):
        return obj
    template = obj.spec.job_template
    spec, said, usual = template.spec, encode(template.spec), encode(JobSpec())
    spelled = {key: usual[key] for key in _OF_JOBS if said.get(key, ABSENT) == usual[key]}
    template = evolve(template, spec=evolve(spec, rest=spec.rest.update(spelled)))
    return evolve(obj, spec=evolve(obj.spec, job_template=template))


def _with_first_address(status: PodStatus) -> PodStatus:
    """``podIP`` is the first of ``podIPs``, and wins; the list is kept where it says more."""
    first, *more = (each.get("ip", "") for each in status.rest["podIPs"])
    if (first and not more) or status.pod_ip not in ("", first):
        status = evolve(status, rest=status.rest.discard("podIPs"))
    return evolve(status, pod_ip=status.pod_ip or first)


def _leave_out(data: dict[str, Any], path: list[str]) -> None:
    """Take a field out, and what has nothing else in it."""
    key, *below = path
    if below and key in data:
        _leave_out(data[key], below)
    if not below or data.get(key) == {}:
        data.pop(key, None)


@cache
def _inside(name: str) -> Mapping[str, str]:
    """The fields of a struct within which something may be unset, with their structs."""
    found = {key: field.type.removeprefix("[]") for key, field in struct(name).items()}
    return {
        key: inner
        for key, inner in found.items()
        if "/" in inner and not inner.endswith("JSONSchemaProps")
        if inner == _METADATA or unset(inner) or _inside(inner)
    }


def _say_unset(data: Any, name: str, says_no_creation: bool) -> None:
    for each in data if isinstance(data, list) else [data]:
        for key, nothing in unset(name).items():
            if not each.get(key):
                each[key] = copied(nothing)
        if name == _METADATA and says_no_creation:
            each.setdefault("creationTimestamp", None)
        if "serviceAccountName" in each:
            each["serviceAccount"] = each["serviceAccountName"]
        for key, inner in _inside(name).items():
            found = each.setdefault(key, {}) if inner == _METADATA else each.get(key)
            if found is not None:
                _say_unset(found, inner, says_no_creation)
