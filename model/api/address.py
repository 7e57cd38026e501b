"""IPAddress type: records one allocated Service IP.

Models ``IPAddress`` (networking/v1). The object's name is the address. The objects are stored but
not interpreted.
"""

from __future__ import annotations

from typing import ClassVar

from wavetank.model.api.json_mapping import NO_UNTYPED_FIELDS, UntypedFields
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.values import frozen


@frozen
class IPAddress:
    """A cluster-scoped IPAddress with ``metadata``; ``spec`` names the address's owner."""

    kind: ClassVar[str] = "IPAddress"

    metadata: ObjectMeta
    spec: UntypedStruct = UntypedStruct()
    rest: UntypedFields = NO_UNTYPED_FIELDS
