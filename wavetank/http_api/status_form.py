"""A Status as the real API server writes it. Clients print and compare that text.

The fields have the order of ``Status`` in apimachinery/pkg/apis/meta/v1/types.go.
"""

from __future__ import annotations

from typing import Any

_FIELDS = ("kind", "apiVersion", "metadata", "status", "message", "reason", "details", "code")
_DETAIL_FIELDS = ("name", "group", "kind", "uid", "causes", "retryAfterSeconds")
_CAUSE_FIELDS = ("reason", "message", "field")

_CODES_WITH_DETAILS = (403, 404, 405, 504)
"""The errors whose constructors always add ``details`` (apimachinery/pkg/api/errors)."""


def is_status(data: Any) -> bool:
    """Return whether JSON data is a Status, and no custom resource of that name."""
    return (data.get("apiVersion"), data.get("kind")) == ("v1", "Status")


def in_wire_order(status: dict[str, Any]) -> dict[str, Any]:
    """Return a Status with its fields in order, and without details that it would not have."""
    ordered = _in_order(status, _FIELDS)
    if details := status.get("details"):
        ordered["details"] = _in_order(details, _DETAIL_FIELDS)
        if causes := details.get("causes"):
            ordered["details"]["causes"] = [_in_order(each, _CAUSE_FIELDS) for each in causes]
    elif status.get("code") not in _CODES_WITH_DETAILS:
        ordered.pop("details", None)
    return ordered


def _in_order(data: dict[str, Any], fields: tuple[str, ...]) -> dict[str, Any]:
    return {name: data[name] for name in fields if name in data} | data
