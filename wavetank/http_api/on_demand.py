"""Stores Events and the default roles just before a client could first see them.

A cluster whose clients never look pays nothing for them. Each write is a request by the client
``SYSTEM_CLIENT_NAME``, and thus part of the trace.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from functools import cache, partial
from typing import Any
from urllib.parse import unquote

from wavetank.http_api.event_recorder import EventRecorder
from wavetank.model.api.json_text import parse_json_object
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.system_objects import bootstrap_objects

SYSTEM_CLIENT_NAME = "wavetank/system"
"""The client name of these writes. No real client's name has a slash."""

_BOOTSTRAP_KIND_BY_RESOURCE = {
    "clusterroles": "ClusterRole",
    "clusterrolebindings": "ClusterRoleBinding",
    "roles": "Role",
    "rolebindings": "RoleBinding",
    "priorityclasses": "PriorityClass",
}
_ON_DEMAND_RESOURCE_PATH = re.compile(
    r"(/api/v1|/apis/(?:events|rbac\.authorization|scheduling)\.k8s\.io/v1)"
    rf"(?:/namespaces/([^/]+))?/(events|{'|'.join(_BOOTSTRAP_KIND_BY_RESOURCE)})(?:/([^/?]*))?(?:\?|$)"
)

type Send = Callable[[Call], int]
"""Performs a request, and returns its status code."""


class OnDemandObjects:
    """The unstored objects of one cluster. Its owner records the ``events``."""

    def __init__(self, events: EventRecorder) -> None:
        self.events = events
        self._bootstrapped: set[tuple[str, str, str]] = set()

    def store_defaults(self, call: Call, send: Send) -> None:
        """Store the default objects that a client's request may see or conflict with."""
        found = _ON_DEMAND_RESOURCE_PATH.match(call.path)
        if found is None or found[3] == "events":
            return
        root, namespace, plural, name = found.groups("")
        wanted_name = unquote(name) or _target_object_name(call)
        for data in _bootstrap_objects(plural):
            obj_namespace = data["metadata"].get("namespace", "")
            obj_name = data["metadata"]["name"]
            is_wanted = namespace in ("", obj_namespace) and wanted_name in (None, obj_name)
            if is_wanted and (plural, obj_namespace, obj_name) not in self._bootstrapped:
                scope = f"{root}/namespaces/{obj_namespace}" if obj_namespace else root
                if write_as(send, "kube-apiserver", "POST", f"{scope}/{plural}", data) >= 500:
                    return
                self._bootstrapped.add((plural, obj_namespace, obj_name))

    def store_events(self, send: Send) -> None:
        """Create or update the Events that have occurred since they were last stored."""
        self.events.flush(partial(write_as, send))


def reads_events(call: Call) -> bool:
    """Return whether the response to a request can show the components' Events."""
    found = _ON_DEMAND_RESOURCE_PATH.match(call.path)
    return found is not None and found[3] == "events" and call.method in ("GET", "DELETE")


def write_as(send: Send, manager: str, method: str, path: str, body: dict[str, Any]) -> int:
    """Send a write of the cluster's own, with this field manager. Return its status code."""
    content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
    target = f"{path}?fieldManager={manager}"
    return send(
        Call(SYSTEM_CLIENT_NAME, method, target, content_type=content_type, body=json.dumps(body))
    )


@cache
def _bootstrap_objects(plural: str) -> tuple[dict[str, Any], ...]:
    return tuple(bootstrap_objects(_BOOTSTRAP_KIND_BY_RESOURCE[plural]))


def _target_object_name(call: Call) -> str | None:
    """Return the name of the object that a request creates, or None for a whole collection."""
    if call.method != "POST":
        return None
    metadata = (parse_json_object(call.body) or {}).get("metadata")
    return str(metadata.get("name")) if isinstance(metadata, dict) else ""
