"""Separates a bug in wavetank, or a lack of memory, from a failure of the code under test.

Such an internal error says nothing about the user's system, so it is never a counterexample.
"""

from __future__ import annotations

import linecache
import sys
from opcode import opname
from pathlib import Path
from traceback import walk_tb
from types import FrameType, TracebackType

from wavetank.core.errors import InternalError, InvariantRaised, is_out_of_memory
from wavetank.core.modules.imported_files import is_known_library
from wavetank.version import __version__


def is_internal_error(error: BaseException) -> bool:
    """Return whether memory has run out, or wavetank's own code has raised an error by accident.

    This reads the traceback as far as it has come. Once that has a frame of the user's, the error
    is the user's, as a ``KeyError`` from a pod's labels is. A client or a server that the user's
    code calls therefore asks before it returns, and raises ``InternalError``.
    """
    if isinstance(error, InternalError) or is_out_of_memory(error):
        return True
    if parts := _parts_of(error):
        return any(map(is_internal_error, parts))
    if type(error).__module__.partition(".")[0] not in sys.stdlib_module_names:
        return False
    frames = [frame for frame, _ in walk_tb(error.__traceback__)]
    if not all(is_known_library(_module_of(each)) for each in frames):
        return False
    if isinstance(error, RecursionError) and not _fill_most_of_stack(frames):
        return False  # the user's recursion has only ended here
    entry = _last_own_entry(error.__traceback__)
    return isinstance(error, Exception) and entry is not None and _is_accident(error, entry)


def describe_internal_error(error: BaseException) -> str:
    """Return a sentence with the place of the error, and who can fix it."""
    while parts := _parts_of(error):
        error = next(filter(is_internal_error, parts), parts[0])
    if isinstance(error, InternalError):
        return str(error)
    places = (
        f"{Path(frame.f_code.co_filename).name}:{line}"
        for frame, line in walk_tb(error.__traceback__)
    )
    place = ["?", *places][-1]
    if is_out_of_memory(error):
        return (
            f"internal error at {place}: out of memory, so nothing is decided; "
            "look for a loop that allocates without end, or give the process more memory"
        )
    return describe_bug(f"at {place}: {type(error).__name__}: {error}")


def describe_bug(details: str) -> str:
    """Return the sentence for a bug in wavetank. ``details`` say where it is, and what it does."""
    return f"internal error {details}; this is a bug in wavetank {__version__}"


def as_internal_error(error: BaseException) -> InternalError:
    """Return the exception that takes an internal error past the user's handlers."""
    internal = InternalError(describe_internal_error(error))
    internal.__cause__ = error
    return internal


def _parts_of(error: BaseException) -> tuple[BaseException, ...]:
    """Return the errors that this one only passes on."""
    if isinstance(error, InvariantRaised) and error.__cause__ is not None:
        return (error.__cause__,)
    return error.exceptions if isinstance(error, BaseExceptionGroup) else ()


def _module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def _fill_most_of_stack(frames: list[FrameType]) -> bool:
    return len(frames) > sys.getrecursionlimit() // 2


def _last_own_entry(entry: TracebackType | None) -> TracebackType | None:
    """Return None if pytest or Hypothesis has taken over since, as for a fixture or a strategy."""
    last = None
    while entry is not None:
        package = _module_of(entry.tb_frame).partition(".")[0]
        if package == "wavetank":
            last = entry
        elif package in ("_pytest", "pluggy", "hypothesis"):
            last = None
        entry = entry.tb_next
    return last


def _is_accident(error: Exception, entry: TracebackType) -> bool:
    """Judge the last of wavetank's frames. It may raise on purpose, or only act for the user."""
    code = entry.tb_frame.f_code
    instruction = opname[code.co_code[entry.tb_lasti]]
    if instruction == "RAISE_VARARGS":
        statement = linecache.getline(code.co_filename, entry.tb_lineno).strip()
        is_assert = bool(statement) and not statement.startswith("raise")  # it compiles to a raise
        return isinstance(error, AssertionError) and is_assert
    passes_arguments_on = instruction == "CALL_FUNCTION_EX"  # as in function(*args, **kwargs)
    if passes_arguments_on and isinstance(error, TypeError):
        return False
    return "CALLS_USERS_FUNCTIONS" not in entry.tb_frame.f_globals
