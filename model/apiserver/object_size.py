"""Refuses an object that is too large for etcd.

The API server has no such limit of its own. It passes on the error of its gRPC client, above 2 MiB
(etcd's client/v3/options.go), or of etcd, above 1.5 MiB (``--max-request-bytes``). It drops
``managedFields`` before it gives up (apiserver/pkg/endpoints/handlers/create.go), so they do not
count.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.config import ConfigMap, Secret
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.object_codec import encode_object
from wavetank.model.apiserver.handler_options import HandlerOptions
from wavetank.model.apiserver.requests import Response
from wavetank.model.apiserver.transaction import PreparedTxn
from wavetank.model.etcd.config import MAX_REQUEST_BYTES
from wavetank.model.etcd.errors import REQUEST_TOO_LARGE

MAX_SENT_BYTES = 2 * 1024 * 1024


def check_object_size(prepared: PreparedTxn, options: HandlerOptions) -> Response | None:
    """Return the error for an HTTP client's write that etcd would refuse, or None."""
    obj = prepared.obj
    is_bounded = isinstance(obj, ConfigMap | Secret)  # by its validation
    if not options.api_version or prepared.verb == "deleted" or is_bounded:
        return None
    data = encode_object(obj)
    data["metadata"].pop("managedFields", None)
    size = _json_size(data) if isinstance(obj, CustomResource) else _protobuf_size(data)
    if size > MAX_SENT_BYTES:
        problem = f"trying to send message larger than max ({size} vs. {MAX_SENT_BYTES})"
        return Response(500, "", f"rpc error: code = ResourceExhausted desc = {problem}")
    return Response(500, "", REQUEST_TOO_LARGE) if size > MAX_REQUEST_BYTES else None


def _json_size(data: Any) -> int:
    """Return the bytes of compact JSON, without those of escapes."""
    if isinstance(data, dict):
        return 1 + sum(_json_size(key) + _json_size(each) + 2 for key, each in data.items())
    if isinstance(data, list):
        return 1 + sum(_json_size(each) + 1 for each in data)
    return len(data.encode()) + 2 if isinstance(data, str) else len(str(data))


def _protobuf_size(data: Any) -> int:
    """Return the least bytes of a built-in object. A field has a number instead of its name."""
    if isinstance(data, dict | list):
        values = data.values() if isinstance(data, dict) else data
        return sum(_protobuf_size(each) + 2 for each in values)
    return len(data.encode()) if isinstance(data, str) else 0
