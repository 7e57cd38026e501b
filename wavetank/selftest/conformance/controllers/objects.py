"""Decodes the API objects in recordings, which Go wrote with many empty fields."""

from __future__ import annotations

from typing import Any

from wavetank.core.errors import errors_at
from wavetank.model.api.codec import Undecodable, decode


def decode_recorded_object[T](kind: type[T], data: Any) -> T:
    """Decode an object of this type. Raises :class:`BadInput` with the invalid field."""
    with errors_at(f"invalid {kind.__name__}", Undecodable):
        return decode(kind, data)
