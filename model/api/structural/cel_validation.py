"""CEL validation rules in custom resource schemas (``x-kubernetes-validations``).

Models ``schema/cel/validation.go`` of apiextensions-apiserver. The model has no CEL interpreter;
the caller supplies one (:class:`Rules`). A transition rule (one that uses ``oldSelf``) applies only
if there is an old value. A rule that the interpreter does not support is skipped, and
:func:`unlooked` lists it. An unchanged value may remain invalid (ratcheting), except under a
transition rule.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Protocol

from wavetank.model.api.causes import (
    INVALID,
    Cause,
    EvaluationCause,
    join,
)
from wavetank.model.api.codec import same_json
from wavetank.model.api.json_mapping import ABSENT
from wavetank.model.api.structural.schema import RULES, Node, of_field, of_items
from wavetank.model.values import frozen

NOWHERE = "<nil>"
"""The field path that the API server reports for the root of an object."""


NO_VALUE = "rule evaluation error"
_BEFORE = r"\boldSelf\b"
_RESERVED = """as break const continue else false for function if import in let loop namespace null
package return true var void while"""


class Rules(Protocol):
    """A CEL evaluator. It must be a frozen value, so that it can be part of a state."""

    def understands(self, rule: str) -> bool:
        """Return whether the evaluator supports the rule."""

    def evaluate(self, rule: str, variables: Mapping[str, Any]) -> Any:
        """Evaluate the rule with these variables (JSON data). Return :class:`Failed` on error."""


@frozen
class Formatted:
    """A string (``text``) that CEL treats as a timestamp, duration or bytes, by its ``format``."""

    text: str
    format: str


@frozen
class Maybe:
    """A CEL optional. ``value`` is None if the optional is empty."""

    value: Any


class Failed(str):
    """The error message of a rule that could not be evaluated."""


def broken(
    value: Any, node: Node, rules: Rules, path: str = "", old: Any = ABSENT
) -> Iterator[Cause]:
    """Yield a cause for each rule that the value violates. ``old`` is the old value, if known."""
    if value is None:
        return
    is_same = old is not ABSENT and same_json(old, value)
    for entry in node.get(RULES) or ():
        if not is_same or re.search(_BEFORE, entry.get("rule", "")):
            yield from _broken(entry, value, node, rules, path, old)
    if isinstance(value, dict):
        before = old if isinstance(old, dict) else {}
        for name, item in value.items():
            inside = of_field(node, name)
            if inside:
                at = join(path, name) if "properties" in node else f"{path}[{name}]"
                yield from broken(item, inside, rules, at, before.get(name, ABSENT))
    elif isinstance(value, list) and of_items(node):
        for number, item in enumerate(value):
            old_item = item if is_same else _item_before(item, old, node)
            yield from broken(item, of_items(node), rules, f"{path}[{number}]", old_item)


def _item_before(item: Any, old: Any, node: Node) -> Any:
    """Return the old item with the same list-map keys, or ``ABSENT`` if there is none."""
    keys = node.get("x-kubernetes-list-map-keys") or ()
    for each in old if keys and isinstance(old, list) and isinstance(item, dict) else ():
        if isinstance(each, dict) and all(each.get(key) == item.get(key) for key in keys):
            return each
    return ABSENT


def _broken(
    entry: Mapping[str, Any], value: Any, node: Node, rules: Rules, path: str, old: Any
) -> Iterator[Cause]:
    rule = entry.get("rule", "")
    variables = {"self": _typed(value, node)}
    if re.search(_BEFORE, rule):
        old_self = None if old is ABSENT else _typed(_in_order_of(value, old, node), node)
        if old_self is None and not entry.get("optionalOldSelf"):
            return
        variables["oldSelf"] = Maybe(old_self) if entry.get("optionalOldSelf") else old_self
    if not rules.understands(rule):
        return
    result = rules.evaluate(rule, variables)
    if result is True:
        return
    at = (path + entry.get("fieldPath", "")).lstrip(".") or NOWHERE
    if isinstance(result, Failed):
        yield EvaluationCause(path or NOWHERE, INVALID, f"{NO_VALUE}: {result}")
        return
    message = entry.get("message") or f"failed rule: {rule}"
    expression = entry.get("messageExpression")
    if expression and rules.understands(expression):
        text = rules.evaluate(expression, variables)
        message = text if isinstance(text, str) and not isinstance(text, Failed) else message
    yield Cause(at, entry.get("reason") or INVALID, message)


def _in_order_of(value: Any, old: Any, node: Node) -> Any:
    """Return the old value, reordering sets and list-maps that differ only in order to match."""
    if isinstance(value, dict) and isinstance(old, dict):
        return {
            name: _in_order_of(value.get(name), item, of_field(node, name) or {})
            for name, item in old.items()
        }
    if isinstance(value, list) and isinstance(old, list) and len(value) == len(old):
        has_order = node.get("x-kubernetes-list-type", "atomic") == "atomic"
        return old if has_order or any(item not in value for item in old) else value
    return old


def spellings(name: str) -> tuple[str, ...]:
    """Return the escaped names by which a rule can refer to a field."""
    if name in _RESERVED.split():
        return name, f"__{name}__"
    for sign, word in (("__", "underscores"), (".", "dot"), ("-", "dash"), ("/", "slash")):
        name = name.replace(sign, f"__{word}__")
    return (name,)


def _typed(value: Any, node: Node) -> Any:
    """Convert a value for CEL: apply the schema's types and drop null fields."""
    if isinstance(value, str) and node.get("format") in ("byte", "date", "date-time", "duration"):
        return Formatted(value, node["format"])
    if isinstance(value, dict):
        return {
            spelled: _typed(item, of_field(node, name) or {})
            for name, item in value.items()
            if item is not None or "properties" not in node
            for spelled in (spellings(name) if "properties" in node else (name,))
        }
    if isinstance(value, list):
        return [_typed(item, of_items(node)) for item in value]
    return float(value) if node.get("type") == "number" and type(value) is int else value


def unlooked(node: Any, rules: Rules | None) -> Iterator[str]:
    """Yield the rules in a schema that the evaluator does not support."""
    if isinstance(node, Mapping):
        for entry in node.get(RULES) or ():
            rule = entry.get("rule", "") if isinstance(entry, Mapping) else ""
            if rules is None or not rules.understands(rule):
                yield rule
        for key, item in node.items():
            if key not in (RULES, "default", "enum"):
                yield from unlooked(item, rules)
    elif isinstance(node, list):
        for item in node:
            yield from unlooked(item, rules)
