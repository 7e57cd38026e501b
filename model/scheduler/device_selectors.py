"""Evaluates the common forms of the CEL expressions that select devices.

Supported are ``device.driver``, ``device.attributes["domain"].name`` and ``device.capacity``, with
comparisons, ``in``, ``&&``, ``||``, ``!``, ``quantity()`` and its comparisons, and the string tests
``startsWith``, ``endsWith`` and ``contains``. This subset of CEL has Python's syntax, apart from
its Boolean operators, so it is parsed with ``ast``. Nothing is executed.
"""

from __future__ import annotations

import ast
import operator
import re
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any

from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.api.quantity import parse_quantity
from wavetank.model.api.untyped_fields import nested_object

MAX_EXPRESSION_LENGTH = 10_240
"""The longest expression that the API server accepts."""

_TOKEN_RE = re.compile(r""""[^"\\]*"|'[^'\\]*'|&&|\|\||!(?!=)|\s+""")
_CEL_TO_PYTHON_OPERATORS = {"&&": " and ", "||": " or ", "!": "~"}
_COMPARISONS: Mapping[type, Callable[[Any, Any], Any]] = {
    ast.Eq: operator.eq,
    ast.NotEq: operator.ne,
    ast.Lt: operator.lt,
    ast.LtE: operator.le,
    ast.Gt: operator.gt,
    ast.GtE: operator.ge,
    ast.In: lambda item, items: item in items,
}
_CEL_METHODS: Mapping[str, Callable[[Any, Any], Any]] = {
    "startsWith": str.startswith,
    "endsWith": str.endswith,
    "contains": operator.contains,
    "isGreaterThan": operator.gt,
    "isLessThan": operator.lt,
    "compareTo": lambda left, right: (left > right) - (left < right),
}


@lru_cache(maxsize=4096)
def selects_device(expression: str, driver: str, device: UntypedFields) -> bool | None:
    """Return whether the expression selects a device of this driver, or None if unsupported."""
    if len(expression) > MAX_EXPRESSION_LENGTH or "\\" in expression:
        return None
    # String literals stay as they are. ``!`` becomes ``~``, which binds as tightly.
    text = _TOKEN_RE.sub(
        lambda match: _CEL_TO_PYTHON_OPERATORS.get(match[0], match[0].strip() or " "), expression
    )
    try:
        fields = {
            "driver": driver,
            "attributes": _group_by_domain(
                nested_object(device, "attributes"), driver, _attribute_value
            ),
            "capacity": _group_by_domain(
                nested_object(device, "capacity"), driver, _capacity_value
            ),
        }
        names = {"device": fields, "true": True, "false": False}
        result = _evaluate_ast(ast.parse(text.strip(), mode="eval").body, names)
    except SyntaxError, ValueError, TypeError, LookupError, RecursionError, MemoryError:
        return None
    return result if isinstance(result, bool) else None


class _ValuesByDomain(dict[str, dict[str, Any]]):
    """Values by domain. As in Kubernetes, an unknown domain is an empty map."""

    def __missing__(self, domain: str) -> dict[str, Any]:
        return {}


def _group_by_domain(
    values: UntypedFields, driver: str, convert: Callable[[Any], Any]
) -> _ValuesByDomain:
    """Group qualified names by domain. The default domain is the driver's name."""
    by_domain = _ValuesByDomain()
    for key, value in values.items():
        domain, _, name = key.rpartition("/")
        by_domain.setdefault(domain or driver, {})[name] = convert(value)
    return by_domain


def _attribute_value(value: Any) -> Any:
    return next((value[key] for key in ("string", "int", "bool") if key in value), None)


def _capacity_value(value: Any) -> int:
    return parse_quantity(str(value["value"]), 1000)


def _evaluate_ast(node: ast.expr, names: Mapping[str, Any]) -> Any:
    """Evaluate a node. Raises ``ValueError`` for an unsupported one."""
    match node:
        case ast.Constant(value):
            return value
        case ast.Name(name):
            return names[name]
        case ast.List(items):
            return [_evaluate_ast(each, names) for each in items]
        case ast.Attribute(parent, name) | ast.Subscript(parent, ast.Constant(str(name))):
            if (found := _evaluate_ast(parent, names)[name]) is not None:
                return found
        case ast.UnaryOp(ast.Invert(), operand):
            return not _evaluate_ast(operand, names)
        case ast.BoolOp(op, operands):
            return (all if isinstance(op, ast.And) else any)(
                _evaluate_ast(e, names) for e in operands
            )
        case ast.Compare(left, [op], [right]):
            return _COMPARISONS[type(op)](_evaluate_ast(left, names), _evaluate_ast(right, names))
        case ast.Call(ast.Name("quantity"), [ast.Constant(str(text))]):
            return parse_quantity(text, 1000)
        case ast.Call(ast.Name("has"), [ast.Attribute(parent, name)]):
            return name in _evaluate_ast(parent, names)
        case ast.Call(ast.Attribute(receiver, method), [argument]):
            return _CEL_METHODS[method](
                _evaluate_ast(receiver, names), _evaluate_ast(argument, names)
            )
    raise ValueError("unsupported expression")
