"""Finds the statements around a line, and reads what they do with the result of its call."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from functools import lru_cache
from itertools import islice
from types import CodeType

from wavetank.stateful.user_code.user_source import last_name, parse_file

type Nesting = tuple[ast.stmt, ...]
"""A function and its statements around a line, outermost first. Empty if there is no source."""

_EXPECTING_ERRORS = ("raises", "assertRaises", "assertRaisesRegex")
_CLIENT_ERRORS = range(400, 500)


def statements_around(code: CodeType, line: int) -> Nesting:
    """Return the nesting of a line of this code. A lambda has none."""
    if code.co_name.startswith("<"):
        return ()
    return _within_function(code, code.co_filename, line)


@lru_cache(maxsize=256)
def _within_function(_code: CodeType, file: str, line: int) -> Nesting:
    # The code is part of the cache's key, because a file can change.
    nesting: list[ast.stmt] = []
    for statement in _around(parse_file(file), line):
        if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef):
            nesting.clear()
        nesting.append(statement)
    return tuple(nesting)


def _around(node: ast.AST, line: int) -> Iterator[ast.stmt]:
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.ExceptHandler | ast.match_case):
            yield from _around(child, line)
        elif isinstance(child, ast.stmt) and child.lineno <= line <= (child.end_lineno or 0):
            yield child
            yield from _around(child, line)
            return


def drops_result(code: CodeType, offset: int) -> bool:
    """Return whether the call or the ``await`` at an offset of this code ends a bare expression."""
    _, line, _, column = next(islice(code.co_positions(), offset // 2, None))
    match statements_around(code, line or 0):
        case [*_, ast.Expr(value)]:
            return (value.end_lineno, value.end_col_offset) == (line, column)
    return False


def is_in_assertion(file: str, line: int) -> bool:
    """Return whether a line is in an ``assert``, an ``assertEqual`` or a ``pytest.raises``."""
    return _is_in_assertion(parse_file(file), line)


@lru_cache(maxsize=256)
def _is_in_assertion(tree: ast.Module, line: int) -> bool:
    match list(_around(tree, line)):
        case [*_, ast.Assert()]:
            return True
        case [*_, ast.Expr(ast.Call(ast.Attribute(_, method)))] if method.startswith("assert"):
            return True
        case [*_, ast.With() as block, _]:
            return _expects_error(block)
    return False


def expects_refusal(file: str, line: int) -> bool:
    """Return whether a line is under ``pytest.raises``, or its function asserts a 4xx status."""
    return _expects_refusal(parse_file(file), line)


@lru_cache(maxsize=256)
def _expects_refusal(tree: ast.Module, line: int) -> bool:
    nesting = list(_around(tree, line))
    if any(_expects_error(each) for each in nesting if isinstance(each, ast.With)):
        return True
    functions = [e for e in nesting if isinstance(e, ast.FunctionDef | ast.AsyncFunctionDef)]
    return bool(functions) and any(map(_asserts_client_error, ast.walk(functions[-1])))


def _expects_error(block: ast.With) -> bool:
    managers = (each.context_expr for each in block.items)
    return any(isinstance(e, ast.Call) and last_name(e.func) in _EXPECTING_ERRORS for e in managers)


def _asserts_client_error(node: ast.AST) -> bool:
    match node:
        case ast.Assert(ast.Compare(_, [ast.Eq()], [ast.Constant(status)])):
            return status in _CLIENT_ERRORS
    return False
