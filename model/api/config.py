"""ConfigMap and Secret types.

Models ``ConfigMap`` and ``Secret`` (core/v1). All values are strings.
"""

from __future__ import annotations

from typing import ClassVar

from wavetank.model.api.json_mapping import NO_UNTYPED_FIELDS, UntypedFields
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen

ROOT_CA_CONFIG_MAP = "kube-root-ca.crt"
"""The ConfigMap in which every namespace has the CA certificate of the API server."""


@frozen
class ConfigMap:
    """A ConfigMap.

    - ``metadata``: standard object metadata.
    - ``data``: string values by key.
    - ``immutable``: if true, the data cannot change and the object can only be deleted.
    - ``rest``: the other fields, including binaryData.
    """

    kind: ClassVar[str] = "ConfigMap"

    metadata: ObjectMeta
    data: FrozenMap[str, str] = FrozenMap()
    immutable: bool = False
    rest: UntypedFields = NO_UNTYPED_FIELDS


@frozen
class Secret:
    """A Secret.

    - ``metadata``: standard object metadata.
    - ``data``: base64-encoded values by key.
    - ``immutable``: as for a ConfigMap.
    - ``type``: the type of the Secret, such as Opaque.
    - ``rest``: the other fields, as JSON.
    """

    kind: ClassVar[str] = "Secret"

    metadata: ObjectMeta
    data: FrozenMap[str, str] = FrozenMap()
    immutable: bool = False
    type: str = "Opaque"
    rest: UntypedFields = NO_UNTYPED_FIELDS
