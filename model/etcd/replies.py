"""The base class of etcd's responses (``ResponseHeader`` in ``api/etcdserverpb/rpc.proto``)."""

from __future__ import annotations

from wavetank.model.semantic_types import Revision
from wavetank.model.values import frozen


@frozen
class ReplyHeader:
    """The header of a response. ``revision``: the store's revision when it was sent."""

    revision: Revision
