"""Reports whether a call of a user's invariant has reached an assertion."""

from __future__ import annotations

import ast
import sys
import sysconfig
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import lru_cache
from inspect import isfunction, unwrap
from itertools import chain
from types import FrameType
from typing import Any

from wavetank.core.modules.lazy_imports import imported_value
from wavetank.stateful.user_code.call_sites import is_users_file
from wavetank.stateful.user_code.user_source import (
    function_at,
    last_name,
    parse_file,
    with_called_functions,
)

_STANDARD_LIBRARY = sysconfig.get_path("stdlib")
_INSTALLED_PACKAGES = sysconfig.get_path("purelib")
_RECORDING_CALLS = ("append", "add", "extend", "update", "setdefault", "event", "note", "target")

_UNWATCHED_MODULES = ("wavetank.", "hypothesis.", "attr.", "namedtuple_")
"""The modules that are not traced. A named tuple's constructor has no source, like unknown code."""


@contextmanager
def watching_assertions(on_reached: Callable[[], object]) -> Iterator[None]:
    """Call ``on_reached`` if the block runs an assertion, or if a debugger prevents tracing."""

    def trace(frame: FrameType, _event: str, _argument: object) -> Any:
        if frame.f_globals.get("__name__", "").startswith(_UNWATCHED_MODULES):
            return None
        lines = _assertion_lines(frame.f_code.co_filename)
        if lines is None or frame.f_lineno in lines:
            on_reached()
            sys.settrace(None)
        return trace

    if (outer := sys.gettrace()) is None:
        sys.settrace(trace)
    else:
        on_reached()
    try:
        yield
    finally:
        sys.settrace(outer)


@lru_cache(maxsize=256)
def _assertion_lines(file: str) -> frozenset[int] | None:
    """Return the lines that assert, or decide whether to raise. None for unknown user's code."""
    is_standard = file.startswith(_STANDARD_LIBRARY) and not file.startswith(_INSTALLED_PACKAGES)
    if is_standard or file.startswith(("<frozen", "<attrs", "<generated method>")):
        return frozenset()
    if not (tree := parse_file(file)).body:
        return None
    return frozenset(
        line
        for node in ast.walk(tree)
        if isinstance(node, ast.stmt) and not isinstance(node, ast.FunctionDef | ast.ClassDef)
        if _asserts(node) or any(map(_raises, ast.walk(node)))
        for line in range(node.lineno, getattr(node, "test", node).end_lineno + 1)  # type: ignore[operator]
    )


def only_records(function: Callable[..., Any]) -> bool:
    """Return whether an invariant has no assertion, and stores something for a later check."""
    code = getattr(unwrap(function), "__code__", None)
    definition = code and function_at(code.co_filename, code.co_firstlineno)
    nodes = list(ast.walk(definition)) if definition else []
    return not any(isinstance(node, ast.Assert) for node in nodes) and any(map(_records, nodes))


def _records(node: ast.AST) -> bool:
    if isinstance(node, ast.Call):
        return last_name(node.func) in _RECORDING_CALLS
    return isinstance(node, ast.Attribute | ast.Subscript) and isinstance(node.ctx, ast.Store)


@lru_cache(maxsize=256)
def has_check(function: Callable[..., Any]) -> bool:
    """Return whether a function, or a helper of the user's that it calls, has an assertion."""
    nodes = _nodes_of(function)
    variables = getattr(unwrap(function), "__globals__", {})
    names = (each.id for each in nodes if isinstance(each, ast.Name))
    values = (imported_value(variables.get(name)) for name in names)
    helpers = {e for e in values if isfunction(e) and is_users_file(e.__code__.co_filename)}
    return any(map(is_check, chain(nodes, *map(_nodes_of, helpers))))


def _nodes_of(function: Callable[..., Any]) -> list[ast.AST]:
    """Return the syntax nodes of a function, and of the functions of its module that it calls."""
    code = getattr(unwrap(function), "__code__", None)
    definition = code and function_at(code.co_filename, code.co_firstlineno)
    return list(with_called_functions(code.co_filename, definition)) if code and definition else []


def is_check(node: ast.AST) -> bool:
    """Return whether a node is a statement that can report a violation."""
    return isinstance(node, ast.stmt) and (_asserts(node) or is_failure(node))


def is_failure(statement: ast.stmt) -> bool:
    """Return whether a statement reports a violation whenever it runs."""
    if not isinstance(statement, ast.Expr):
        return _raises(statement)
    value = statement.value
    is_evidence = isinstance(value, ast.Yield)  # of an ``@always`` function
    return is_evidence or (isinstance(value, ast.Call) and last_name(value.func) == "fail")


def _asserts(statement: ast.stmt) -> bool:
    call = getattr(statement, "value", None)
    is_helper = isinstance(call, ast.Call) and last_name(call.func).startswith("assert")
    return is_helper or isinstance(statement, ast.Assert)


def _raises(node: ast.AST) -> bool:
    if isinstance(node, ast.Assert):
        return isinstance(node.test, ast.Constant) and not node.test.value
    return isinstance(node, ast.Raise) or last_name(node) in ("fail", "raises")
