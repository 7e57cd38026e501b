"""Finds the failed checks that a plain test has dropped, which keep it from passing."""

from __future__ import annotations

import ast
from collections.abc import Sequence
from inspect import unwrap
from pathlib import Path
from traceback import walk_stack
from types import FrameType
from typing import TYPE_CHECKING, Any

from wavetank.core.errors import InvariantRaised
from wavetank.core.modules.imported_files import is_users_module
from wavetank.stateful.pass_warnings import PLAIN_TEST_ATTRIBUTE, leave_undecided
from wavetank.stateful.user_code.user_source import (
    function_at,
    is_result_used,
    last_name,
    parse_file,
    users_frame,
)

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution

_BROAD_EXCEPTIONS = ("Exception", "BaseException")


def reject_ignored_last_wait(execution: Execution[Any]) -> None:
    """Leave a plain test undecided if it ends with the wait that has just failed, and ignores that.

    Unless a claim watches it, such a wait can only be meant as a check.
    """
    _, test = getattr(execution.machine, PLAIN_TEST_ATTRIBUTE, ("", None))
    if test is None or _has_other_checks(execution):
        return
    caller = users_frame()
    for frame, line in walk_stack(caller):
        if not _is_last_statement(frame, line):
            return
        if frame.f_code is getattr(unwrap(test), "__code__", None):
            source = _file_and_line(caller, caller.f_lineno)
            cause = f"the test ends with a wait that failed ({source}), and nothing checks that"
            leave_undecided(execution.machine, f"{cause}; assert its result")
            return


def reject_swallowed_violation(execution: Execution[Any]) -> None:
    """Leave a plain test undecided if a handler for all exceptions has caught a violation.

    An invariant's own exception is raised again, whatever has caught it.
    """
    error = execution.own_invariants.last_failure
    if isinstance(error, InvariantRaised):
        raise error
    catcher = error.__traceback__ if error else None
    if catcher is None or not is_users_module(catcher.tb_frame.f_globals.get("__name__", "")):
        return
    handler = _handler_of_assertion(catcher.tb_frame.f_code.co_filename, catcher.tb_lineno)
    if handler is not None and "AssertionError" not in _names_caught_by(handler):
        cause = (
            f"the handler at {_file_and_line(catcher.tb_frame, handler.lineno)} has caught a "
            "violated claim; catch less, or expect it with pytest.raises(AssertionError)"
        )
        leave_undecided(execution.machine, cause)


def _has_other_checks(execution: Execution[Any]) -> bool:
    return (
        execution.has_own_invariants
        or execution.definitions.has_teardown
        or execution.run.checker.has_user_invariants
    )


def _is_last_statement(frame: FrameType, line: int) -> bool:
    """Return whether a line ends the frame's function with a call whose result is not used."""
    function = function_at(frame.f_code.co_filename, frame.f_code.co_firstlineno)
    if function is None:
        return False
    last = function.body[-1]
    return isinstance(last, ast.Expr) and _has_line([last], line) and not is_result_used(frame)


def _handler_of_assertion(file: str, line: int) -> ast.ExceptHandler | None:
    """Return the ``except`` that catches an ``AssertionError`` from a line, unless a block does."""
    found = None
    for node in ast.walk(parse_file(file)):  # outer statements come first
        if isinstance(node, ast.With) and _has_line(node.body, line):
            if any(last_name(each) in ("raises", "suppress") for each in ast.walk(node.items[-1])):
                found = None
        elif isinstance(node, ast.Try) and _has_line(node.body, line):
            found = next(filter(_catches_assertions, node.handlers), found)
    return found


def _catches_assertions(handler: ast.ExceptHandler) -> bool:
    return not _names_caught_by(handler).isdisjoint(("AssertionError", *_BROAD_EXCEPTIONS))


def _names_caught_by(handler: ast.ExceptHandler) -> set[str]:
    if handler.type is None:
        return set(_BROAD_EXCEPTIONS)
    return set(map(last_name, ast.walk(handler.type)))


def _has_line(statements: Sequence[ast.stmt], line: int) -> bool:
    return statements[0].lineno <= line <= (statements[-1].end_lineno or 0)


def _file_and_line(frame: FrameType, line: int) -> str:
    return f"{Path(frame.f_code.co_filename).name}:{line}"
