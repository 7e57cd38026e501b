"""Base classes of the kinds whose ``spec`` and ``status`` the model keeps as JSON."""

from __future__ import annotations

from wavetank.model.api.meta import ApiObject, UntypedStruct
from wavetank.model.values import frozen


@frozen
class UntypedObjectWithSpec(ApiObject):
    """An object with an untyped ``spec``."""

    spec: UntypedStruct = UntypedStruct()


@frozen
class UntypedObjectWithStatus(UntypedObjectWithSpec):
    """An object with an untyped ``spec`` and an untyped ``status``."""

    status: UntypedStruct = UntypedStruct()
