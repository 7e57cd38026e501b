"""The syntax tree of a user's file: which statement is where, and what assigns or guards it."""

from __future__ import annotations

import ast
import linecache
from collections.abc import Iterator
from functools import lru_cache
from types import CodeType
from typing import Any, NamedTuple

_FUNCTIONS = (ast.FunctionDef, ast.Lambda)
_COLLECTING_METHODS = ("append", "add", "extend", "insert", "update", "setdefault")


class Assignment(NamedTuple):
    """A ``value`` that flows into a ``target``, and whether it ``replaces`` the former value."""

    target: Any
    value: Any
    replaces: bool


class SourceTree:
    """The nodes of a source file. There are none if it cannot be parsed."""

    def __init__(self, source: str) -> None:
        try:
            self.nodes: list[Any] = list(ast.walk(ast.parse(source)))
        except SyntaxError, ValueError, RecursionError:
            self.nodes = []
        self._parents = {e: node for node in self.nodes for e in ast.iter_child_nodes(node)}
        self.statements: dict[int, Any] = {
            line: node
            for node in self.nodes
            if isinstance(node, ast.stmt)
            for line in range(node.lineno, end_of(node)[0] + 1)
        }
        found = (each for node in self.nodes for each in _assignments_by(node))
        self.assignments = sorted(found, key=lambda each: end_of(each.value))

    def ancestors(self, node: Any) -> Iterator[Any]:
        """Yield the nodes around a node, the innermost first."""
        while node := self._parents.get(node):
            yield node

    def function_around(self, node: Any) -> Any:
        """Return the innermost function or lambda around a node, or None."""
        return next((each for each in self.ancestors(node) if isinstance(each, _FUNCTIONS)), None)

    def definition_of(self, code: CodeType) -> Any:
        """Return the function or lambda that has this code, or None."""
        kind = ast.Lambda if code.co_name == "<lambda>" else ast.FunctionDef
        for node in (each for each in self.nodes if isinstance(each, kind)):
            first = next(iter(getattr(node, "decorator_list", ())), node)
            if first.lineno == code.co_firstlineno:
                return node
        return None

    def nodes_in(self, function: Any, kinds: Any) -> list[Any]:
        """Return a function's nodes of these classes, without those of nested functions."""
        nodes = (each for each in self.nodes if isinstance(each, kinds))
        return [each for each in nodes if self.function_around(each) is function]

    def conditions_of(self, node: Any) -> list[ast.expr]:
        """Return the expressions of its function that decide whether a node runs."""
        around = set(self.ancestors(node))
        conditions = []
        for each in self.nodes_in(self.function_around(node), ast.If | ast.While | ast.For):
            is_exit = isinstance(each.body[-1], ast.Return | ast.Continue | ast.Break)
            if each in around or (is_exit and each.lineno < node.lineno):
                conditions.append(each.iter if isinstance(each, ast.For) else each.test)
        return conditions

    def assignments_to(self, use: ast.Name) -> Iterator[Assignment]:
        """Yield the assignments that a local variable may have its value from, the latest first."""
        named = [each for each in self.assignments if getattr(each.target, "id", "") == use.id]
        for scope in self.ancestors(use):
            for loop in getattr(scope, "generators", ()):
                is_bound = any(getattr(e, "id", "") == use.id for e in ast.walk(loop.target))
                if is_bound and use not in ast.walk(loop.iter):
                    yield Assignment(loop.target, loop.iter, replaces=True)
                    return
            if not isinstance(scope, _FUNCTIONS):
                continue
            for each in reversed(named):
                if scope in self.ancestors(each.value) and end_of(each.value) < end_of(use):
                    if each.replaces and self.function_around(each.value) is not scope:
                        continue  # a nested function has its own variable of this name
                    yield each
                    is_certain = {*self.conditions_of(each.value)} <= {*self.conditions_of(use)}
                    if each.replaces and is_certain:
                        return
            if any(each.arg == use.id for each in scope.args.args):
                return


def source_tree_of(code: CodeType) -> SourceTree:
    """Return the tree of the file that defines this code."""
    return _parse("".join(linecache.getlines(code.co_filename)))


_parse = lru_cache(maxsize=16)(SourceTree)


def end_of(node: Any) -> tuple[int, int]:
    """Return the line and the column at which a node ends."""
    return node.end_lineno, node.end_col_offset


def _assignments_by(node: ast.AST) -> Iterator[Assignment]:
    match node:
        case ast.Assign(targets, value):
            for each in targets:
                yield from _unpack(each, value)
        case (
            ast.AnnAssign(target, value=source)
            | ast.NamedExpr(target, source)
            | ast.For(target, source)
            | ast.withitem(source, target)
        ) if source:
            yield from _unpack(target, source)
        case ast.AugAssign(total, value=value):
            yield from _unpack(total, value, replaces=False)
        case ast.Call(ast.Attribute(collection, method), items) if method in _COLLECTING_METHODS:
            for each in items:
                yield from _unpack(collection, each, replaces=False)
        case ast.FunctionDef(name):
            yield Assignment(ast.Name(name), node, replaces=True)


def _unpack(target: Any, value: Any, *, replaces: bool = True) -> Iterator[Assignment]:
    if isinstance(target, ast.Tuple | ast.List):
        is_paired = isinstance(value, ast.Tuple) and len(value.elts) == len(target.elts)
        for index, each in enumerate(target.elts):
            yield from _unpack(each, value.elts[index] if is_paired else value)
    elif isinstance(target, ast.Subscript | ast.Starred):
        yield from _unpack(target.value, value, replaces=False)
    else:
        yield Assignment(target, value, replaces)
