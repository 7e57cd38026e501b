"""Clusters without nodes, in which a user sends a session of HTTP requests to the API server.

A session is either written in ``sessions.yaml``, or derived from the sample objects: ``kinds-N``
takes each through its life cycle, ``mistakes-N`` makes one mistake in each of their fields, and
``updates`` changes each field of their specs. Sessions hold no expected results.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from functools import cache
from typing import Any, TypeAlias

from wavetank.generation.api.samples import sample_file, samples
from wavetank.invariants.kube.oracle.api_objects import field_of, merge_patched, structs_in, type_of
from wavetank.model.api.rows import KINDS
from wavetank.model.api.schema.openapi import Field, struct
from wavetank.model.apiserver.requests import PATCH_TYPES
from wavetank.model.client.flags import BUDGET_CONDITIONS
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.edits import ApiRequest
from wavetank.model.frozen_map import FrozenMap

SUBJECT = "api_requests"
"""The ``subject`` of a recipe whose ``session`` names one of these clusters."""

PARTS = 4
"""The number of sessions over which the sample objects are spread."""

Step: TypeAlias = tuple[str, Any]
"""A command and its body, as described in ``sessions.yaml``."""

_METHODS = {
    **dict.fromkeys(("create", "try", "mistake", "post"), "POST"),
    **dict.fromkeys(PATCH_TYPES, "PATCH"),
    "put": "PUT",
    "delete": "DELETE",
    "deleteall": "DELETE",
    "list": "GET",
    "get": "GET",
}
_IDLE_CONTROLLER = "cordon-taint-controller"
"""It has no work without nodes. An empty list of controllers would run them all."""


def session_names() -> list[str]:
    """Return the names of all sessions."""
    derived = [f"{name}-{part}" for name in ("kinds", "mistakes") for part in range(PARTS)]
    return [*sample_file("sessions")["sessions"], *derived, "updates"]


@cache
def session_config(name: str) -> KubeConfig:
    """Return the cluster of a session. That of an unknown session has no requests."""
    written, (family, _, part) = sample_file("sessions"), name.partition("-")
    steps = [step for each in written["sessions"].get(name, ()) for step in each.items()]
    if name == "updates":
        steps = list(_updates())
    elif not steps and name in session_names():
        by_object = _mistakes() if family == "mistakes" else _life_cycles()
        steps = [step for each in by_object[int(part) :: PARTS] for step in each]
    requests = tuple(_requests(steps, is_arbitrary=family in ("mistakes", "updates")))
    return KubeConfig(
        nodes=(),
        objects=(),
        controllers=tuple(written["controllers"].get(name, (_IDLE_CONTROLLER,))),
        requests=requests,
        max_user_operations=2 * len(requests),
        user_operations=("send_request",),
        flags=FrozenMap({BUDGET_CONDITIONS: 1}),
        faults=FrozenMap(),
    )


def _collection(obj: Any) -> str:
    row, version = KINDS.get(obj["kind"]), obj["apiVersion"]
    root = f"/apis/{version}" if "/" in version else f"/api/{version}"
    if row is None or row.namespaced:
        root += f"/namespaces/{obj['metadata'].get('namespace', 'default')}"
    return f"{root}/{row.plural if row else obj['kind'].lower() + 's'}"


def _completed(manifest: Any) -> Any:
    version = manifest.get("apiVersion") or KINDS[manifest["kind"]].api_version
    metadata = {"name": "x"} | manifest.get("metadata", {})
    return manifest | {"apiVersion": version, "metadata": metadata}


def _requests(steps: Iterable[Step], *, is_arbitrary: bool) -> Iterator[ApiRequest]:
    current: Any = None
    for command, body in steps:
        command, _, query = command.partition("?")
        verb, _, subresource = command.partition("/")
        if verb in ("create", "use"):
            current = body = _completed(body)
        target = current
        if verb == "try":
            target = body = merge_patched(merge_patched(current, {"metadata": {"name": "t"}}), body)
        elif verb == "put" and body is not None:
            body = merge_patched(current, body)
        elif verb in ("apply", "post"):
            head = {key: current[key] for key in ("apiVersion", "kind")}
            body = merge_patched(head | {"metadata": {"name": current["metadata"]["name"]}}, body)
        if verb != "use":
            yield ApiRequest(
                _METHODS[verb],
                _collection(target),
                "" if verb in ("list", "deleteall") else target["metadata"]["name"],
                subresource,
                "dryRun=All" if verb in ("try", "mistake") else query,
                body if isinstance(body, str) else "" if body is None else json.dumps(body),
                verb if verb in PATCH_TYPES else "",
                is_arbitrary,
            )


def _sample_objects() -> list[Any]:
    objects = (*samples("large", "default"), *sample_file("all_kinds")["objects"])
    named = (merge_patched({"metadata": {"name": f"x{n}"}}, e) for n, e in enumerate(objects))
    return list(json.loads(json.dumps(list(named))))


@cache
def _life_cycles() -> list[list[Step]]:
    """Return the steps for each sample object. The first of each kind gets more of them."""
    found, kinds = [], set()
    for obj in _sample_objects():
        steps: list[Step] = [("create", obj), ("put", None)]
        if "status" in obj:
            steps.append(("merge/status", {"status": obj["status"]}))
        if obj["kind"] not in kinds:
            steps.append(("apply?fieldManager=a", {"metadata": {"labels": {"applied": "a"}}}))
        kinds.add(obj["kind"])
        found.append([*steps, ("delete", {"propagationPolicy": "Background"})])
    return found


def _updates() -> Iterator[Step]:
    """Yield patches that change or remove each top-level spec field, once for each kind."""
    tried = set()
    for obj in _sample_objects():
        type = field_of(type_of(obj), "spec").type
        changes = []
        for key, value in obj.get("spec", obj).items():
            if (obj["kind"], key) not in tried and key not in ("apiVersion", "kind", "metadata"):
                tried.add((obj["kind"], key))
                changes.append({key: _other_value(field_of(type or type_of(obj), key), value)})
        if changes:
            yield "create", obj
            yield from (("merge", {"spec": each} if type else each) for each in changes)
            yield "delete", {"propagationPolicy": "Background"}


def _other_value(field: Field, value: Any) -> Any:
    if isinstance(value, int):
        return not value if isinstance(value, bool) else value + 1
    if isinstance(value, str):
        return next((each for each in field.values if each != value), f"{value}2")
    if field.type == "meta/v1/LabelSelector":
        return {"matchExpressions": [{"key": "app", "operator": "Exists"}]}
    return {"name": "other"} if isinstance(value, dict) and "name" in value else None


def _wrong_values(field: Field, value: Any) -> Iterator[Any]:
    if field.type in ("int32", "int64", "intstr", "quantity"):
        yield -1
    elif field.type == "string" and (value or field.values):
        yield "Not Good"
    elif field.type == "meta/v1/LabelSelector":
        yield {"matchExpressions": [{"key": "a", "operator": "NotIn", "values": ["Not Good"]}]}
    elif field.type == "{}quantity" and value:
        yield dict.fromkeys(value, "-1")
    elif field.list_keys and value:
        yield [*value, value[0]]


@cache
def _mistakes() -> list[list[Step]]:
    """Return the steps for each sample object. Each field is tried once, in a small object."""
    found, tried = [], set()
    for obj in sorted(_sample_objects(), key=lambda each: len(str(each))):
        obj.pop("status", None)
        steps: list[Step] = [("use", obj)]
        for name, _, part in list(structs_in(obj)):
            for key, field in struct(name).items() if name != "meta/v1/ObjectMeta" else ():
                if (name, key) in tried or (part is obj and key in ("kind", "apiVersion")):
                    continue
                original = dict(part)
                for value in _wrong_values(field, part.get(key)):
                    part[key] = value
                    tried.add((name, key))
                    steps.append(("mistake", json.dumps(obj)))
                part.clear()
                part.update(original)
        found.append(steps)
    return found
