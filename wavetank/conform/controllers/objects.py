"""API objects as recordings have them: as the Go code writes them, half empty."""

from __future__ import annotations

from typing import Any, TypeVar

from wavetank.model.api.codec import Undecodable, decode
from wavetank.support.errors import BadInput

T = TypeVar("T")


def decoded(kind: type[T], data: Any) -> T:
    """The object. Raises :class:`BadInput` with the field that is wrong."""
    try:
        return decode(kind, data)
    except Undecodable as error:
        raise BadInput(f"no {kind.__name__}: {error}") from None
