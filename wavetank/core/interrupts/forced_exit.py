"""Raises an exception through code that catches every exception.

A trace function raises it again on each line of that code, and so also on the first line of each
handler. Python switches tracing off whenever a trace function raises, and releases the function.
Its finalizer switches tracing on again, for the next handler.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dis import opmap
from functools import partial
from types import FrameType
from weakref import finalize


@contextmanager
def forcing_exit(frames: Sequence[FrameType], error: BaseException) -> Iterator[None]:
    """During the block, these running frames raise ``error`` instead of executing another line."""
    outer = sys.gettrace()
    is_active = True

    def watch(frame: FrameType) -> None:
        if is_active:
            frame.f_trace = partial(_raise_on_line, error)
            finalize(frame.f_trace, watch, frame)
            sys.settrace(lambda *_: None)

    for each in frames:
        watch(each)
    try:
        yield
    finally:
        is_active = False
        for each in frames:
            each.f_trace = None
        sys.settrace(outer)


def _raise_on_line(error: BaseException, frame: FrameType, event: str, _: object) -> None:
    # A `with` statement that is about to call `__exit__` must not be interrupted.
    if event == "line" and frame.f_code.co_code[frame.f_lasti] != opmap["PUSH_EXC_INFO"]:
        raise error
