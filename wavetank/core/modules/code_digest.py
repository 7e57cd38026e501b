"""Source code digest, used to verify that cached results came from the current code."""

from __future__ import annotations

from collections.abc import Iterable
from hashlib import blake2b
from importlib import import_module
from pathlib import Path

HUNT_PACKAGES = (
    "model",
    "invariants",
    *("core.defects", "core.runs", "core.variants"),
    *("search.explore", "search.hunts", "search.walks", "stateful"),
)
"""The packages that determine what a hunt finds, and when."""


def code_digest(packages: Iterable[str], own: Iterable[Path] = ()) -> str:
    """Return a digest of these wavetank packages' sources and the user's ``own`` files."""
    code = blake2b(digest_size=16)
    for package in packages:
        folder = Path(import_module(f"wavetank.{package}").__path__[0])
        for path in sorted(folder.rglob("*.py")):
            code.update(path.read_bytes())
    for content in sorted(path.read_bytes() for path in own):
        code.update(content)
    return code.hexdigest()
