"""Loads and starts an unmodified operator from a Python file or module.

Each start simulates a new process. The operator's modules are imported again, so no module-level
state survives a crash.
"""

from __future__ import annotations

import importlib
import inspect
import sys
from collections.abc import Coroutine
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from wavetank.core.extensions.validation import error_location
from wavetank.core.support.errors import BadInput
from wavetank.programs.operators.sandbox.loading import import_file_as, lacks_handlers

if TYPE_CHECKING:
    from wavetank.programs.operators.program import OperatorProgram


def start_operator(program: OperatorProgram) -> Coroutine[Any, Any, Any]:
    """Import the operator afresh and return its main coroutine. Raises ``BadInput``."""
    kopf: Any = None
    with suppress(ModuleNotFoundError):
        kopf = importlib.import_module("kopf")
        registry = type(kopf.get_default_registry())()  # has the default login handlers
        kopf.set_default_registry(registry)
    module = _import_operator(program)
    main = getattr(module, "main", None)
    if inspect.iscoroutinefunction(main):
        started: Coroutine[Any, Any, Any] = main()
        return started
    if kopf is None:
        raise BadInput(
            f"{program.name}: no `async def main()` found, and kopf is not installed: pip "
            "install kopf"
        )
    if lacks_handlers(registry):
        raise BadInput(
            f"{program.name}: not an operator: expected kopf handlers or `async def main()`"
        )
    operated: Coroutine[Any, Any, Any] = kopf.operator(
        registry=registry, clusterwide=True, standalone=True
    )
    return operated


def _import_operator(program: OperatorProgram) -> Any:
    path = program.path
    try:
        if path is None:
            top = program.name.partition(".")[0]
            for name in [each for each in sys.modules if each.partition(".")[0] == top]:
                del sys.modules[name]
            return importlib.import_module(program.name)
        if not path.is_file():
            raise BadInput(f"{program.name}: no such file; expected a Python file or a module")
        return _import_file(path)
    except BadInput:
        raise
    except (Exception, SystemExit) as error:
        location = error_location(error.__traceback__) or program.name
        raise BadInput(f"{location}: cannot be imported: {type(error).__name__}: {error}") from None


def _import_file(path: Path) -> Any:
    """Import a file as a module. Its sibling modules are importable, and reloaded each time."""
    folder = str(path.parent.resolve())
    for name, module in tuple(sys.modules.items()):
        file = getattr(module, "__file__", None) or ""
        is_sibling = (
            file.startswith(folder) and str(Path(file).parent) == folder
        )  # cheap test first
        if is_sibling and not name.startswith("wavetank."):
            del sys.modules[name]
    sys.path.insert(0, folder)
    try:
        return import_file_as(f"wavetank_operator_{path.stem}", path)
    finally:
        sys.path.remove(folder)
