"""Words the error of a test in which a user's ``@always`` or related function has raised.

Such a function applies to every test once it is imported, so its file may be any other.
"""

from __future__ import annotations

from inspect import unwrap
from linecache import getline
from pathlib import Path
from traceback import walk_tb

from wavetank.core.modules.frames import module_of
from wavetank.core.modules.imported_files import is_known_library
from wavetank.core.output.safe_text import escape_output
from wavetank.core.platforms import relative_path
from wavetank.core.runs.step_failures import describe_error
from wavetank.core.secrets.program_output import hidden_first_line
from wavetank.invariants.invariant import Invariant, declared_invariants, invariant_in_traceback

MAX_ERROR_LENGTH = 500


def describe_raised_invariant(test: str, error: BaseException) -> str:
    """Return the report of the exception that a user's invariant has raised, or "" if none has."""
    invariant = invariant_in_traceback(error, declared_invariants())
    if invariant is None:
        return ""
    code = unwrap(invariant.check).__code__
    location = _format_location(code.co_filename, code.co_firstlineno)
    lines = [
        f"the invariant {invariant.name} ({location}) raised {type(error).__name__} in {test}:",
        f"  {_last_line_of_user(error)}",
        f"  {hidden_first_line(describe_error(error))[:MAX_ERROR_LENGTH]}",
        f"  {_advice_for(invariant)}",
    ]
    return escape_output("\n".join(lines))


def _advice_for(invariant: Invariant) -> str:
    advice = "An imported invariant applies to every test. Correct that line, or let the invariant "
    if invariant.component in ("kube", "network"):
        return advice + "skip other clusters, as with: if cluster.get(KIND, NAME): ..."
    return advice + "skip the states that it is not about."


def _last_line_of_user(error: BaseException) -> str:
    """Return the file, number and source of the user's line that is nearest to the exception."""
    frames = list(walk_tb(error.__traceback__))
    own = [(frame, line) for frame, line in frames if not is_known_library(module_of(frame))]
    frame, line = (own or frames)[-1]
    file = frame.f_code.co_filename
    return f"{_format_location(file, line)}: {getline(file, line).strip()}"


def _format_location(file: str, line: int) -> str:
    return f"{relative_path(Path(file))}:{line}"
