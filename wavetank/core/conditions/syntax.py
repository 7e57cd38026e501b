"""Syntactic tests that decide which expressions get probes, and which are safe to evaluate."""

from __future__ import annotations

import ast

_PREDICATE_FUNCTIONS = {"any", "all", "bool", "isinstance", "startswith", "endswith", "isdisjoint"}
_SET_RETURNING_FUNCTIONS = {"set", "frozenset", "keys", "items"}
_ITERATOR_FUNCTIONS = {
    "iter",
    "map",
    "filter",
    "chain",
    "from_iterable",
    "count",
    "product",
    "groupby",
}
_MUTATING_METHODS = {
    "add",
    "append",
    "clear",
    "discard",
    "extend",
    "insert",
    "pop",
    "popitem",
    "popleft",
}
_MUTATING_METHODS |= {"remove", "send", "setdefault", "sort", "update", "super"}
_READ_ONLY_FUNCTIONS = (
    _PREDICATE_FUNCTIONS
    | _SET_RETURNING_FUNCTIONS
    | {"len", "get", "values", "min", "max", "sum", "sorted", "tuple"}
)


def called_name(node: ast.AST) -> str:
    """Return the name of the function or method that a node calls, or an empty string."""
    if not isinstance(node, ast.Call):
        return ""
    return getattr(node.func, "id", "") or getattr(node.func, "attr", "")


def is_negation(node: ast.AST) -> bool:
    """Return whether a node is ``not x``."""
    return isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not)


def is_boolean(node: ast.expr) -> bool:
    """Return whether an expression evidently is a predicate."""
    return (
        isinstance(node, ast.Compare)
        or is_negation(node)
        or called_name(node) in _PREDICATE_FUNCTIONS
    )


def is_set(node: ast.expr) -> bool:
    """Return whether an expression evidently is a set, for which ``<=`` is not an ordering."""
    return isinstance(node, ast.Set | ast.SetComp) or called_name(node) in _SET_RETURNING_FUNCTIONS


def is_safe_to_reevaluate(node: ast.expr) -> bool:
    """Return whether an expression is a constant, a variable, or an attribute or length of one."""
    if isinstance(node, ast.Attribute):
        return is_safe_to_reevaluate(node.value)
    if isinstance(node, ast.Call):
        return called_name(node) == "len" and all(map(is_safe_to_reevaluate, node.args))
    return isinstance(node, ast.Name | ast.Constant)


def may_vary_in_size(node: ast.expr) -> bool:
    """Return False for literals, constants and evident iterators."""
    if isinstance(node, ast.Tuple | ast.List | ast.Set):
        return any(isinstance(each, ast.Starred) for each in node.elts)
    if isinstance(node, ast.Name):
        return not node.id.isupper()
    if isinstance(node, ast.Call):
        name = called_name(node)
        if isinstance(node.func, ast.Attribute) and name in ("items", "keys", "values"):
            return may_vary_in_size(node.func.value)
        if name == "range":
            return any(map(may_vary_in_size, node.args))
        return name not in _ITERATOR_FUNCTIONS
    return not isinstance(node, ast.Constant | ast.GeneratorExp | ast.Dict | ast.Starred)


def side_effect_free_operands(operands: list[ast.expr]) -> list[ast.expr]:
    """Return the operands without evident side effects that need no name bound by the others."""
    safe = []
    bound: set[str] = set()
    for operand in operands:
        nodes = list(ast.walk(operand))
        bound.update(each.target.id for each in nodes if isinstance(each, ast.NamedExpr))
        if not any(_has_side_effect(each) or getattr(each, "id", "") in bound for each in nodes):
            safe.append(operand)
    return safe


def is_read_only_expression(node: ast.expr) -> bool:
    """Return whether an expression calls nothing that could change a mutable argument."""
    calls = (each for each in ast.walk(node) if isinstance(each, ast.Call))
    return all(called_name(each) in _READ_ONLY_FUNCTIONS for each in calls)


def _has_side_effect(node: ast.AST) -> bool:
    if isinstance(node, ast.Call) and called_name(node) == "next":
        return not (node.args and isinstance(node.args[0], ast.GeneratorExp))
    suspends = isinstance(node, ast.Yield | ast.YieldFrom | ast.Await)
    return suspends or called_name(node) in _MUTATING_METHODS
