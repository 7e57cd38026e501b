"""Discovery for real components. One that acts on every kind is shown only those of its process.

The model divides garbage collection among processes by kind. A real collector that stands in for
one of them can get any owner, but lists and deletes only that process's kinds.
"""

from __future__ import annotations

import json
from typing import Any

from attrs import evolve

from wavetank.http_api.handler import ServerResponse
from wavetank.model.api.coordination import NODE_LEASE_NAMESPACE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.semantic_types import ProcessName

NAMESPACE_CONTROLLER = "namespace-controller"


def kinds_of_process(plane: ControlPlane, name: ProcessName) -> frozenset[str]:
    """Return the kinds on which a process may act."""
    if name.startswith(NAMESPACE_CONTROLLER):
        objects = (*(each.value for each in plane.store.keys.values()), *plane.config.edits)
        present = {each.kind for each in objects if each.metadata.namespace != NODE_LEASE_NAMESPACE}
        kinds = {"Pod", *plane.informers} - {"Lease"} | present
    else:
        kinds = {stream for stream, informers in plane.informers.items() if name in informers}
    return frozenset(kind.partition(".")[0] for kind in kinds)


def restrict_discovery_to_kinds(kinds: frozenset[str], document: ServerResponse) -> ServerResponse:
    """Return a discovery document in which the other kinds support only ``get``."""

    def limited(entry: dict[str, Any]) -> dict[str, Any]:
        is_hidden = entry.get("responseKind", entry).get("kind") not in kinds
        return entry | {"verbs": ["get"]} if "verbs" in entry and is_hidden else entry

    data = json.loads(document.content, object_hook=limited)
    return evolve(document, content=json.dumps(data).encode())
