"""Keeps guards such as ``found and found.status == "False"`` working.

Up to 0.7.0 every ``Condition`` was true, so programs tested its presence in this way. A false
condition is now false, except as the guard of code that reads one of its fields.

Never extend this: a new kind of guard would change the result of a program of 0.8.0.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from functools import lru_cache
from types import CodeType, FrameType
from typing import Any

from wavetank.core.traces.source_tree import SourceTree, source_tree_of

_FIELDS = ("status", "reason", "message", "last_transition_time")

_RAISING_FUNCTIONS = ("fail", "xfail", "skip", "skipTest", "exit", "reject")
"""Those of pytest, unittest, sys and Hypothesis that never return."""


def is_guard(condition: Any, caller: FrameType) -> bool:
    """Return whether the caller tests a condition before it reads one of its fields."""
    guards = _guards_at(caller.f_code, caller.f_code.co_filename, caller.f_lineno)
    return any(_refers_to(guard, condition, caller) for guard in guards)


def _refers_to(guard: ast.expr, condition: Any, caller: FrameType) -> bool:
    """Return whether a guard is a variable with this condition, or looks it up by its type."""
    variables = {**caller.f_globals, **caller.f_locals}
    match guard:
        case ast.Name(name):
            return variables.get(name) is condition
        case ast.Call(args=[*_, ast.Constant(text)]):
            return bool(text == condition.type)
        case ast.Call(args=[*_, ast.Name(name)]):
            return bool(variables.get(name) == condition.type)
    return False


@lru_cache(maxsize=256)
def _guards_at(code: CodeType, _file: str, line: int) -> list[ast.expr]:
    """Return a statement's guards. Code of different files can be equal as a key."""
    tree = source_tree_of(code)
    statement = tree.statements.get(line)
    is_decorator = isinstance(statement, ast.ClassDef | ast.FunctionDef | None)
    guards: list[ast.expr] = []
    for node in (each for each in tree.nodes if isinstance(each, ast.Name | ast.Call)):
        is_in_statement = not is_decorator and tree.statements.get(node.lineno) is statement
        is_here = is_in_statement or node.lineno == line
        if is_here and _reads_field(_guarded_by(node, tree, node), node):
            guards.append(node)
    return guards


def _reads_field(code: Iterable[ast.AST], subject: ast.expr) -> bool:
    nodes = (each for part in code for each in ast.walk(part))
    read = (e.value for e in nodes if isinstance(e, ast.Attribute) and e.attr in _FIELDS)
    return _lookup_text(subject) in map(_lookup_text, read)


def _lookup_text(node: ast.expr) -> str:
    """Return an expression's source, in which ``table[key]`` reads as ``table.get(key)``."""
    if isinstance(node, ast.Subscript):
        return f"{ast.unparse(node.value)}.get({ast.unparse(node.slice)})"
    return ast.unparse(node)


def _guarded_by(
    node: ast.AST, tree: SourceTree, subject: ast.expr, *, outcome: bool = True
) -> Iterator[ast.AST]:
    """Yield the code that runs only if an expression around ``subject`` has this outcome."""
    parent, outer, *_ = tree.ancestors(node)
    match parent:
        case ast.NamedExpr() | ast.Call(ast.Name("bool")):
            yield from _guarded_by(parent, tree, subject, outcome=outcome)
        case ast.UnaryOp(ast.Not()):
            yield from _guarded_by(parent, tree, subject, outcome=not outcome)
        case ast.BoolOp(operator) if isinstance(operator, ast.And) == outcome:
            yield from _siblings_after(node, parent)
            yield from _guarded_by(parent, tree, subject, outcome=outcome)
        case ast.IfExp(test, if_true, if_false) if test is node:
            yield if_true if outcome else if_false
        case ast.If(_, body, orelse):
            yield from body if outcome else orelse
            other = orelse if outcome else body  # if it reads a field, it does not expect None
            if any(map(_leaves_block, other)) and not _reads_field(other, subject):
                yield from _siblings_after(parent, outer)
        case ast.Assert(test) if outcome and test is node:
            yield from _siblings_after(parent, outer)
        case ast.comprehension(ifs=tests) if outcome and node in tests:
            yield outer


def _leaves_block(statement: ast.stmt) -> bool:
    match statement:
        case ast.Expr(ast.Call(ast.Name(name) | ast.Attribute(attr=name))):
            return name in _RAISING_FUNCTIONS
        case ast.Assert(ast.Constant(value)):
            return not value
    return isinstance(statement, ast.Return | ast.Continue | ast.Break | ast.Raise)


def _siblings_after(node: ast.AST, parent: ast.AST) -> list[ast.AST]:
    siblings = list(ast.iter_child_nodes(parent))
    return siblings[siblings.index(node) + 1 :]
