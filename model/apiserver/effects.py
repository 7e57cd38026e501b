"""Operations that an API server handler yields to etcd or to its own server.

This is the interface between the API server and etcd. Each operation (``Ask``) is a value and
always gets a result, so a handler cannot distinguish the atomic store from replicated etcd. No etcd
logic is duplicated here.
"""

from __future__ import annotations

from typing import Any, TypeAlias

from wavetank.model.apiserver.requests import Response
from wavetank.model.etcd.requests import Range, RangeReply, Txn, prefixed
from wavetank.model.program import Program
from wavetank.model.semantic_types import ObjectKey
from wavetank.model.values import frozen


@frozen
class FromCache:
    """A read of one object from the server's watch cache, which may be stale.

    ``kind`` and ``key`` identify the object. The result is a ``Cached``, or None.
    """

    kind: str
    key: ObjectKey


@frozen
class AllFromCache:
    """A read of the server's entire watch cache. The result is a ``WatchCache``."""


@frozen
class SomeFromCache:
    """A read of the objects of one ``kind`` from the server's watch cache, which may be stale.

    ``namespace`` restricts the read; "" means all namespaces. The result is a tuple of objects,
    sorted by key.
    """

    kind: str
    namespace: str = ""


@frozen
class NewUid:
    """A request for a unique UID. The result is a str."""


@frozen
class NewName:
    """A request for a unique name that starts with ``prefix``. The result is a str."""

    prefix: str


AskOfEtcd: TypeAlias = Range | Txn
"""Operations sent to etcd. The result is a ``RangeReply`` or a ``TxnReply``."""

AskOfItself: TypeAlias = FromCache | SomeFromCache | AllFromCache | NewUid | NewName
"""Operations that the API server completes locally and immediately."""

Ask: TypeAlias = AskOfEtcd | AskOfItself

Handler: TypeAlias = Program[Ask, Any, Response]
"""A request handler: a program that yields operations and returns the response to the client."""

Part: TypeAlias = Program[Ask, Any, Any]
"""A subroutine of a handler, with its own return value."""


def read(key: str) -> Part:
    """Read one etcd key linearizably; return its ``KeyValue``, or None."""
    reply: RangeReply = yield Range(key)
    return reply.kvs[0] if reply.kvs else None


def read_all(prefix: str) -> Part:
    """Read all etcd keys that start with ``prefix`` linearizably, in ascending order."""
    reply: RangeReply = yield Range(*prefixed(prefix))
    return reply.kvs
