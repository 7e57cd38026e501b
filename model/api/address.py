"""IPAddress type: records one allocated Service IP.

Models ``IPAddress`` (networking/v1). The object's name is the address. The objects are stored but
not interpreted.
"""

from __future__ import annotations

from typing import ClassVar

from wavetank.model.api.json_mapping import NOTHING, Rest
from wavetank.model.api.meta import ObjectMeta, Unread
from wavetank.model.values import frozen


@frozen
class IPAddress:
    """A cluster-scoped IPAddress with ``metadata``; ``spec`` names the address's owner."""

    kind: ClassVar[str] = "IPAddress"

    metadata: ObjectMeta
    spec: Unread = Unread()
    rest: Rest = NOTHING
