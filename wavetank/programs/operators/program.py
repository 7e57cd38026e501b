"""The name of a Python operator, as the user gave it."""

from __future__ import annotations

from pathlib import Path

from attrs import frozen

from wavetank.core.files.bundled_files import resolve_bundled


@frozen
class OperatorProgram:
    """An operator, given by the ``name`` of a Python file or module.

    It defines kopf handlers or ``main()``, or runs as a script.
    """

    name: str

    @property
    def path(self) -> Path | None:
        """The operator's file, or None for a module."""
        return resolve_bundled(Path(self.name)) if self.name.endswith(".py") else None
