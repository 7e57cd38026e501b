"""Ingress type: rules that route external requests to Services.

Models ``Ingress`` (networking/v1). The spec is stored as uninterpreted JSON.
"""

from __future__ import annotations

from typing import ClassVar

from wavetank.model.api.json_mapping import NO_UNTYPED_FIELDS, UntypedFields
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.api.service import LoadBalancerStatus
from wavetank.model.values import frozen


@frozen
class Ingress:
    """An Ingress: ``metadata``, routing rules (``spec``) and addresses (``status``)."""

    kind: ClassVar[str] = "Ingress"

    metadata: ObjectMeta
    spec: UntypedStruct = UntypedStruct()
    status: LoadBalancerStatus = LoadBalancerStatus()
    rest: UntypedFields = NO_UNTYPED_FIELDS
