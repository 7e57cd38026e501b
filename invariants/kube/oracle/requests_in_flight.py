"""Requests whose handler has started and can still write."""

from __future__ import annotations

from typing import Any

from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.sorts import ProcessName


def requests_in_flight(plane: ControlPlane) -> list[Any]:
    """Return the requests that API servers are handling, and those with a transaction in etcd.

    A request that is in both places occurs twice.
    """
    handled = [
        each.request for server in plane.servers.values() for each in server.handling.values()
    ]
    return handled + [each.request for each in plane.sent.values()]


def is_in_flight(plane: ControlPlane, request: Any) -> bool:
    """Return whether the request's handler has started, so that its reads may be out of date."""
    return any(each is request for each in requests_in_flight(plane))


def view_of_writer(before: ControlPlane, seen: ApiEvent) -> View | None:
    """Return the cache from which a sync decided on this write, or None if no sync awaits it."""
    process = before.processes.get(ProcessName(seen.by))
    for each in process.running.values() if process is not None else ():
        if each.request is seen.request or each.request == seen.request:
            return next((a for a in each.waiting.arguments if isinstance(a, View)), None)
    return None
