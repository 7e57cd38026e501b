"""The base class of etcd's responses (``ResponseHeader`` in ``api/etcdserverpb/rpc.proto``)."""

from __future__ import annotations

from typing import Literal

from wavetank.model.semantic_types import Revision
from wavetank.model.values import frozen


@frozen
class ReplyHeader:
    """The header of a response. ``revision``: the store's revision when it was sent."""

    revision: Revision

    @property
    def is_unknown(self) -> Literal[False]:
        """Whether the request's outcome is unknown, which it never is once it has a response."""
        return False

    def __bool__(self) -> Literal[True]:  # lets a type checker rule out an error
        return True
