"""Calls the functions of Linux's C library that Python does not wrap."""

from __future__ import annotations

import ctypes
import os
from functools import cache


@cache
def libc() -> ctypes.CDLL:
    """Return the C library."""
    library = ctypes.CDLL(None, use_errno=True)
    library.getauxval.restype = ctypes.c_ulong
    return library


def call_libc(function: str, *arguments: object) -> int:
    """Call a function, with integers as whole words. Raises ``OSError`` for a negative result."""
    words = [ctypes.c_ulong(each) if isinstance(each, int) else each for each in arguments]
    result: int = getattr(libc(), function)(*words)
    if result < 0:
        number = ctypes.get_errno()
        raise OSError(number, f"{function}: {os.strerror(number)}")
    return result
