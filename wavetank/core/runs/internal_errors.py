"""Separates a bug in wavetank, or a lack of memory, from a failure of the code under test.

Such an internal error says nothing about the user's system, so it is never a counterexample.
"""

from __future__ import annotations

import linecache
import sys
from inspect import CO_NESTED
from opcode import opname
from pathlib import Path
from traceback import walk_tb
from types import FrameType, TracebackType

from wavetank.core.errors import BadInput, InternalError, InvariantRaised, is_out_of_memory
from wavetank.core.modules.frames import module_of
from wavetank.core.modules.imported_files import is_known_library
from wavetank.model.program import ProgramError
from wavetank.version import __version__

_INTERCEPTION = "wavetank.core.interception."
_GUARD = "wavetank.stateful.guard."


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
    if type(error) is ProgramError:  # its subclasses report a broken contract
        return _is_from_built_in_program(error)
    if type(error).__module__.partition(".")[0] not in sys.stdlib_module_names:
        return False
    if _has_users_frame(error):
        return False
    if isinstance(error, RecursionError) and not _fills_most_of_stack(error):
        return False  # the user's recursion has only ended here
    entry = _last_own_entry(error.__traceback__)
    return isinstance(error, Exception) and entry is not None and _is_accident(error, entry)


def describe_internal_error(error: BaseException) -> str:
    """Return a sentence with the place of the error, and who can fix it."""
    while parts := _parts_of(error):
        error = next(filter(is_internal_error, parts), parts[0])
    if isinstance(error, InternalError):
        return str(error)
    if isinstance(error, ProgramError) and not is_out_of_memory(error):
        return describe_bug(f"at {error}")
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


def _is_from_built_in_program(error: ProgramError) -> bool:
    # The API server and the controllers must not raise, even with a ``raise`` statement.
    cause = error.__cause__
    if cause is None or isinstance(cause, BadInput) or _has_users_frame(cause):
        return False
    return not isinstance(cause, ProgramError) or is_internal_error(cause)


def _has_users_frame(error: BaseException) -> bool:
    return not all(is_known_library(module_of(each)) for each, _ in walk_tb(error.__traceback__))


def _fills_most_of_stack(error: BaseException) -> bool:
    return len(list(walk_tb(error.__traceback__))) > sys.getrecursionlimit() // 2


def _last_own_entry(entry: TracebackType | None) -> TracebackType | None:
    """Return None if pytest or Hypothesis has taken over since, as for a fixture or a strategy.

    A replacement of a function such as ``time.sleep`` acts for its caller, as the real one does.
    So does a proxy, such as that of the state, when it looks up an attribute.
    """
    last = None
    is_in_replacement = False
    while entry is not None:
        module = module_of(entry.tb_frame)
        package = module.partition(".")[0]
        is_in_replacement |= _is_replacement(entry.tb_frame)
        passes_call_on = is_in_replacement and module.startswith((_INTERCEPTION, _GUARD))
        is_lookup = entry.tb_frame.f_code.co_name in ("__getattr__", "__getattribute__")
        if package == "wavetank" and not (passes_call_on or is_lookup):
            last = entry
        elif package in ("_pytest", "pluggy", "hypothesis"):
            last = None
        entry = entry.tb_next
    return last


def _is_replacement(frame: FrameType) -> bool:
    # A call of a replaced function enters a closure. The code that installs those is none.
    return module_of(frame).startswith(_INTERCEPTION) and bool(frame.f_code.co_flags & CO_NESTED)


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
