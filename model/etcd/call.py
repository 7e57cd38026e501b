"""A request on its way: what a log entry of etcd carries (etcd ``InternalRaftRequest``)."""

from __future__ import annotations

from functools import lru_cache

from attrs import frozen

from wavetank.model.etcd.requests import (
    DeleteRange,
    Put,
    Range,
    Request,
    Txn,
    is_read,
    is_serializable,
)
from wavetank.model.same import Same

ITSELF = "etcd"
"""As a client: a server, of its own accord. It needs no leave, and waits for no answer."""


@frozen(cache_hash=True)
class Call:
    """A request on its way.

    ``id``: unique in a run; its client knows the answer by it.
    ``client``: who asks.
    ``request``: what is asked.
    ``retry_of``: the id of the first of those calls that this one repeats, because their answers
    never came; "" for none.
    ``user``: whose token it shows; "" for none.
    """

    id: str
    client: str
    request: Request
    retry_of: str = ""
    user: str = ""

    @property
    def is_read(self) -> bool:
        """Whether it writes nothing, whatever its compares say."""
        return is_read(self.request)

    @property
    def is_serializable(self) -> bool:
        """Whether it may be answered from the local store."""
        return is_serializable(self.request)

    def size(self) -> int:
        """Bytes that it counts for in the log: its keys, and values that are text."""
        return _size_of(Same(self))

    def __str__(self) -> str:
        return self.id


@lru_cache(maxsize=256)
def _size_of(call: Same[Call]) -> int:
    """A log counts an entry several times; values are large, and the same object throughout."""
    return _size(call.it.request)


def _size(request: Request) -> int:
    match request:
        case Put():
            value = request.value
            return len(request.key.encode()) + len(str(value).encode())
        case Txn():
            operations = (*request.success, *request.failure)
            compared = sum(len(each.key.encode()) + 8 for each in request.compares)
            return compared + sum(_size(operation) for operation in operations)
        case Range() | DeleteRange():
            return len(request.key.encode()) + len(request.range_end.encode())
    return 8
