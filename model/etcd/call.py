"""A client request in flight, as carried by a log entry (etcd ``InternalRaftRequest``)."""

from __future__ import annotations

from functools import lru_cache

from wavetank.model.etcd.alarms import value_size
from wavetank.model.etcd.byte_strings import bytes_of
from wavetank.model.etcd.requests import (
    DeleteRange,
    Put,
    Range,
    Request,
    Txn,
    is_read_only,
    is_serializable,
)
from wavetank.model.identity_cache import IdentityKey
from wavetank.model.values import frozen

INTERNAL_CLIENT_NAME = "etcd"
"""Client name for a server's internal requests, which need no permission and await no response."""


@frozen(cache_hash=True)
class InFlightCall:
    """A request in flight.

    - ``id``: the call's id, unique within a run. The client matches the response by it.
    - ``client``: the name of the client.
    - ``request``: the request itself.
    - ``retry_of``: if this call retries calls that got no response, the id of the first; else "".
    - ``user``: the user whose token the call carries, or "".
    """

    id: str
    client: str
    request: Request
    retry_of: str = ""
    user: str = ""

    @property
    def is_read(self) -> bool:
        """Whether the request writes nothing, regardless of how its compares evaluate."""
        return is_read_only(self.request)

    @property
    def is_serializable(self) -> bool:
        """Whether the request may be served from the local store."""
        return is_serializable(self.request)

    def size(self) -> int:
        """Return the call's size in the log in bytes: its keys, and its values as text."""
        return _cached_request_size(IdentityKey(self))

    def __str__(self) -> str:
        return self.id


@lru_cache(maxsize=256)
def _cached_request_size(call: IdentityKey[InFlightCall]) -> int:
    """Return a call's size, cached by identity: values are large and are measured repeatedly."""
    return _request_size(call.it.request)


def _request_size(request: Request) -> int:
    match request:
        case Put():
            return len(bytes_of(request.key)) + value_size(request.value)
        case Txn():
            operations = (*request.success, *request.failure)
            # A compared value, like a request without keys below, counts as 8 bytes.
            compared = sum(len(bytes_of(each.key)) + 8 for each in request.compares)
            return compared + sum(_request_size(operation) for operation in operations)
        case Range() | DeleteRange():
            return len(bytes_of(request.key)) + len(bytes_of(request.range_end))
    return 8
