"""ServiceAccount type: the identity that a pod presents to the API server.

Models ``ServiceAccount`` (core/v1). The objects are stored but not interpreted.
"""

from __future__ import annotations

from typing import ClassVar

from wavetank.model.api.json_mapping import NO_UNTYPED_FIELDS, UntypedFields
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.values import frozen


@frozen
class ServiceAccount:
    """A ServiceAccount. Has ``metadata``; its secrets are in ``rest``."""

    kind: ClassVar[str] = "ServiceAccount"

    metadata: ObjectMeta
    rest: UntypedFields = NO_UNTYPED_FIELDS
