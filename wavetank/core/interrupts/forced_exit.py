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

    with tracing_all_greenlets():
        for each in frames:
            watch(each)
        try:
            yield
        finally:
            is_active = False
            for each in frames:
                each.f_trace = None
            sys.settrace(outer)


@contextmanager
def tracing_all_greenlets() -> Iterator[None]:
    """Let the block install a trace or a profile function, although greenlets are suspended.

    Python prepares only the running frames for such a function, and crashes if an exception reaches
    one of the others. Each change of the profile function prepares the running frames again.
    """
    if (greenlet := sys.modules.get("greenlet")) is None:
        yield
        return

    def prepare_frames(event: str, greenlets: object) -> None:
        profile = sys.getprofile()
        if profile is None or callable(profile):
            sys.setprofile(None if profile else lambda *_: None)
            sys.setprofile(profile)
        if outer is not None:
            outer(event, greenlets)

    outer = greenlet.settrace(prepare_frames)
    try:
        yield
    finally:
        greenlet.settrace(outer)


def _raise_on_line(error: BaseException, frame: FrameType, event: str, _: object) -> None:
    # A `with` statement that is about to call `__exit__` must not be interrupted.
    if event == "line" and frame.f_code.co_code[frame.f_lasti] != opmap["PUSH_EXC_INFO"]:
        raise error
