"""Guard for the features that need ``fork``, file locks or job-control signals."""

from __future__ import annotations

import os

from wavetank.core.support.errors import BadInput


def require_posix(feature: str) -> None:
    """Raise ``BadInput`` on a system such as Windows."""
    if not hasattr(os, "fork"):
        raise BadInput(f"{feature} needs Linux or macOS; on Windows, run it in WSL")
