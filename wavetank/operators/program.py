"""The name of a Python operator, as the user gave it."""

from __future__ import annotations

from collections.abc import Coroutine
from pathlib import Path
from typing import Any

from attrs import frozen

from wavetank.compat.imports import warn_deprecated
from wavetank.support.bundled_files import resolve_bundled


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

    def start(self) -> Coroutine[Any, Any, Any]:
        """Import the operator into this process and return its main coroutine. Deprecated."""
        from wavetank.compat.in_process.loading import start_operator

        warn_deprecated("OperatorProgram.start", "wavetank.operators.runner.run_operator")
        return start_operator(self)
