"""Notices quickly that objects refer to others than before, by comparing addresses in bulk."""

from __future__ import annotations

import ctypes
import gc
from collections.abc import Sequence

_POINTER_SIZE = ctypes.sizeof(ctypes.c_void_p)

_OFFSET_OF_ITEMS = list.__basicsize__ - 2 * _POINTER_SIZE
"""A ``PyListObject`` ends with ``ob_item`` and ``allocated``."""


class Referents:
    """The referents at the last comparison. Keeping them keeps their addresses from reuse."""

    def __init__(self) -> None:
        self._objects: list[object] = []
        self._addresses = b""

    def __len__(self) -> int:
        return len(self._objects)

    def clear(self) -> None:
        """Forget the referents."""
        self._objects = []
        self._addresses = b""

    def update(self, containers: Sequence[object]) -> bool:
        """Read the referents of some containers, and return whether they have changed."""
        objects = gc.get_referents(*containers)
        items = ctypes.c_void_p.from_address(id(objects) + _OFFSET_OF_ITEMS)
        addresses = ctypes.string_at(items, len(objects) * _POINTER_SIZE)
        if addresses == self._addresses:
            return False
        self._objects = objects
        self._addresses = addresses
        return True
