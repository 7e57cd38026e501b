"""The base class of the actions on one server, which several modules share."""

from __future__ import annotations

from wavetank.model.interface import Action
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen


@frozen
class OfServer(Action):
    """An action of, or on, one etcd server. ``server``: the server's member id."""

    server: MemberId
