"""Keeps the summary in an action equal to that of the request in the configuration that it sends.

Such an action is enabled only if the two match. A summary cuts long values, so replacing a value in
both does not keep them equal: the summary must be made again.
"""

from __future__ import annotations

from typing import Any

from attrs import evolve

from wavetank.core.variants.restrictions import cluster_config
from wavetank.model.cluster.api_requests import SendRequest
from wavetank.model.cluster.edit_operations import DeleteMatching, PatchObject

_SOURCES: dict[type, tuple[str, str]] = {
    PatchObject: ("patches", "patch"),
    DeleteMatching: ("deletions", "deletion"),
    SendRequest: ("requests", "request"),
}
"""For each action class, the ``KubeConfig`` field with its requests, and its index field."""


def has_summary(action: Any) -> bool:
    """Return whether an action repeats a part of the configuration in its summary."""
    return type(action) in _SOURCES and bool(action.summary)


def summary_in(config: Any, action: Any) -> str:
    """Return the summary of the action's request in ``config``, or "" if that has none."""
    list_name, index_name = _SOURCES[type(action)]
    requests = getattr(cluster_config(config), list_name)
    index = getattr(action, index_name)
    return requests[index].summary() if 0 <= index < len(requests) else ""


def without_summary(action: Any) -> Any:
    """Return the action with an empty summary, which the configuration can restore."""
    return evolve(action, summary="") if has_summary(action) else action
