"""Names the module and the package whose code a frame runs."""

from __future__ import annotations

from types import FrameType


def module_of(frame: FrameType) -> str:
    """Return the module of the frame's code."""
    return str(frame.f_globals.get("__name__"))


def package_of(frame: FrameType) -> str:
    """Return the top-level package of the frame's code."""
    return module_of(frame).partition(".")[0]
