"""Operations that an API server handler yields to etcd or to its own server.

This is the interface between the API server and etcd. Each operation (``HandlerEffect``) is a value
and always gets a result, so a handler cannot distinguish the atomic store from replicated etcd. No
etcd logic is duplicated here.
"""

from __future__ import annotations

from typing import Any, TypeAlias

from wavetank.model.apiserver.requests import Response
from wavetank.model.etcd.requests import Range, RangeReply, Txn, prefix_range
from wavetank.model.program import Program
from wavetank.model.semantic_types import ObjectKey
from wavetank.model.values import frozen


@frozen
class GetFromCache:
    """A read of one object from the server's watch cache, which may be stale.

    ``kind`` and ``key`` identify the object. The result is a ``CachedObject``, or None.
    """

    kind: str
    key: ObjectKey


@frozen
class GetWatchCache:
    """A read of the server's entire watch cache. The result is a ``WatchCache``."""


@frozen
class ListFromCache:
    """A read of the objects of one ``kind`` from the server's watch cache, which may be stale.

    ``namespace`` restricts the read; "" means all namespaces. The result is a tuple of objects,
    sorted by key.
    """

    kind: str
    namespace: str = ""


@frozen
class GenerateUid:
    """A request for a unique UID. The result is a str."""


@frozen
class GenerateName:
    """A request for a unique name that starts with ``prefix``. The result is a str.

    ``is_for_client``: an HTTP client has asked for it, and no controller of the model.
    """

    prefix: str
    is_for_client: bool = False


EtcdEffect: TypeAlias = Range | Txn
"""Operations sent to etcd. The result is a ``RangeReply`` or a ``TxnReply``."""

LocalEffect: TypeAlias = GetFromCache | ListFromCache | GetWatchCache | GenerateUid | GenerateName
"""Operations that the API server completes locally and immediately."""

HandlerEffect: TypeAlias = EtcdEffect | LocalEffect

Handler: TypeAlias = Program[HandlerEffect, Any, Response]
"""A request handler: a program that yields operations and returns the response to the client."""

Subroutine: TypeAlias = Program[HandlerEffect, Any, Any]
"""A subroutine of a handler, with its own return value."""


def etcd_get(key: str) -> Subroutine:
    """Read one etcd key linearizably; return its ``KeyValue``, or None."""
    reply: RangeReply = yield Range(key)
    return reply.kvs[0] if reply.kvs else None


def etcd_get_prefix(prefix: str) -> Subroutine:
    """Read all etcd keys that start with ``prefix`` linearizably, in ascending order."""
    reply: RangeReply = yield Range(*prefix_range(prefix))
    return reply.kvs
