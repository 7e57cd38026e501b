"""Base classes of the kinds whose fields the model keeps as JSON, apart from ``metadata``."""

from __future__ import annotations

from wavetank.model.api.json_mapping import NO_UNTYPED_FIELDS, UntypedFields
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.values import frozen


@frozen
class UntypedObject:
    """An object that has all its fields but ``metadata`` in ``rest``."""

    metadata: ObjectMeta
    rest: UntypedFields = NO_UNTYPED_FIELDS


@frozen
class UntypedObjectWithSpec:
    """An object with ``metadata`` and an untyped ``spec``."""

    metadata: ObjectMeta
    spec: UntypedStruct = UntypedStruct()
    rest: UntypedFields = NO_UNTYPED_FIELDS


@frozen
class UntypedObjectWithStatus:
    """An object with ``metadata``, an untyped ``spec`` and an untyped ``status``."""

    metadata: ObjectMeta
    spec: UntypedStruct = UntypedStruct()
    status: UntypedStruct = UntypedStruct()
    rest: UntypedFields = NO_UNTYPED_FIELDS
