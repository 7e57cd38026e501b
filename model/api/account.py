"""ServiceAccount type: the identity that a pod presents to the API server.

Models ``ServiceAccount`` (core/v1). The objects are stored but not interpreted.
"""

from __future__ import annotations

from typing import ClassVar

from wavetank.model.api.meta import ApiObject
from wavetank.model.values import frozen


@frozen
class ServiceAccount(ApiObject):
    """A ServiceAccount. Has ``metadata``; its secrets are in ``rest``."""

    kind: ClassVar[str] = "ServiceAccount"
