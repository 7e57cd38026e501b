"""Requests whose handler has started and can still write."""

from __future__ import annotations

from typing import Any

from wavetank.model.cluster.cluster import ControlPlane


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
