"""Exchanges the memory of two collections, so that an iterator over one of them stays valid.

A client may be in a loop over a module's ``dict``, ``set`` or ``deque`` when another one gets its
turn. Emptying and refilling the collection would move its items, or end that loop with an error.
"""

from __future__ import annotations

import ctypes
from typing import Any

_WORD = ctypes.sizeof(ctypes.c_void_p)


def _body_of(value: object, base: type) -> Any:
    """Return the words after an object's header, without its attributes and weak references."""
    offsets = (base.__basicsize__, base.__dictoffset__, base.__weakrefoffset__)
    words = (min(each for each in offsets if each > 0) - object.__basicsize__) // _WORD
    return (ctypes.c_size_t * words).from_address(id(value) + object.__basicsize__)


def swap_bodies(first: object, second: object, base: type) -> None:
    """Exchange the contents of two instances of a built-in collection."""
    one = _body_of(first, base)
    other = _body_of(second, base)
    words = one[:], other[:]
    if base is set:
        _move_small_table(words[0], one, other)
        _move_small_table(words[1], other, one)
    one[:] = words[1]
    other[:] = words[0]


def _move_small_table(words: list[int], source: Any, destination: Any) -> None:
    # A small set has its table inside itself. Its fourth word points to that table.
    offset = words[3] - ctypes.addressof(source)
    if 0 <= offset < ctypes.sizeof(source):
        words[3] = ctypes.addressof(destination) + offset
