"""Ends a test in which a library sees the example workload that the test has not asked for.

Shipped code takes such objects for its user's. They would decide its verdict unnoticed: a list of
pods has three more, and a broken "create ``web`` if it is missing" passes.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any

from wavetank.core.errors import BadInput
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.json_text import parse_json_object
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.release import CURRENT_RELEASE
from wavetank.model.apiserver.rendering import HttpResponse
from wavetank.model.apiserver.routes import Route, parse_api_path, resolve_route, served_kinds
from wavetank.model.apiserver.watching import WatchEvent
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.options.cluster_source import starts_with_example
from wavetank.stateful.runtime.callers import NotSimulated

_EXAMPLE = KubeConfig().objects

_OWNED_KINDS = {("Pod", "ReplicaSet"), ("ReplicaSet", "Deployment"), ("EndpointSlice", "Service")}
"""The kinds of the example's dependents, each with that of its owner."""


def refuse_example_as_target(execution: Execution[Any], call: Call) -> None:
    """End the test if a request names an object of the example, or creates one of that name."""
    __tracebackhide__ = True
    if _has_example(execution) and (target := _target_of(call)):
        _refuse_example(execution, *target)


def refuse_example_in_list(execution: Execution[Any], response: HttpResponse) -> None:
    """End the test if a response lists an object of the example."""
    __tracebackhide__ = True
    body = response.body
    if body and body.get("kind", "").endswith("List") and _has_example(execution):
        for item in body.get("items") or ():
            _refuse_example(execution, body["kind"].removesuffix("List"), _key_in(item))


def refuse_example_in_events(execution: Execution[Any], events: Iterable[WatchEvent]) -> None:
    """End the test if a watch delivers an object of the example."""
    __tracebackhide__ = True
    if _has_example(execution):
        for event in events:
            _refuse_example(execution, event.object["kind"], _key_in(event.object))


def _has_example(execution: Execution[Any]) -> bool:
    return starts_with_example(execution.definitions, execution.options)


def _target_of(call: Call) -> tuple[str, str] | None:
    """Return the kind and the key of the built-in object that a request is about."""
    route = _built_in_route(call.path.partition("?")[0])
    if route is None:
        return None
    if route.name or call.method != "POST":
        return route.row.kind, route.key
    metadata = (parse_json_object(call.body) or {}).get("metadata")
    name = metadata.get("name") if isinstance(metadata, dict) else None
    return route.row.kind, f"{route.namespace}/{name}"


@lru_cache(maxsize=256)
def _built_in_route(text: str) -> Route | None:
    path = parse_api_path(text)
    kind = path and served_kinds(CURRENT_RELEASE).get((path.api_version, path.plural))
    return resolve_route(path, kind) if path and kind else None


def _key_in(data: Mapping[str, Any]) -> str:
    metadata = data.get("metadata") or {}
    return f"{metadata.get('namespace')}/{metadata.get('name')}"


def _refuse_example(execution: Execution[Any], kind: str, key: str) -> None:
    __tracebackhide__ = True
    start = control_plane_of(execution.setup.start.state)
    if not _is_of_example(execution.plane, start, kind, key):
        return
    keep = "KubeConfig()"
    remove = "KubeConfig(objects=())"
    if not isinstance(execution.run.config, KubeConfig):
        keep = "FullConfig()"
        remove = f"FullConfig(kube={remove})"
    problem = (
        f"a client library sees {kind} {key} of the example workload web, which a test has "
        f"unless it states manifests or config; to remove it, set config = {remove}, "
        f"and to keep it, config = {keep}"
    )
    rule_run = execution.rule_run
    if rule_run is None or rule_run.runtime is None:
        raise BadInput(problem)
    rule_run.stop(NotSimulated(rule_run.runtime.users_line() + problem))


def _is_of_example(plane: ControlPlane, start: ControlPlane, kind: str, key: str) -> bool:
    """Return whether an object is one of the example's, or a controller has made it for one."""
    found = plane.stored_object(kind, key)
    if found is None:
        return False
    if kind == "Endpoints":
        return _is_of_example(plane, start, "Service", key)
    if any((each.kind, key_of(each)) == (kind, key) for each in _EXAMPLE):
        initial = start.stored_object(kind, key)
        return initial is not None and initial.metadata.uid == found.metadata.uid
    namespace = found.metadata.namespace
    if kind == "Event":
        subject = found.involved_object
        subject_key = f"{namespace}/{subject.name}"
        return subject.kind != "Event" and _is_of_example(plane, start, subject.kind, subject_key)
    return any(
        _is_of_example(plane, start, owner.kind, f"{namespace}/{owner.name}")
        for owner in found.metadata.owner_references
        if (kind, owner.kind) in _OWNED_KINDS
    )
