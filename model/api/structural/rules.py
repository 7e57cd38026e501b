"""Rules in CEL of a custom resource's schema (``x-kubernetes-validations``).

Models ``schema/cel/validation.go`` of apiextensions-apiserver. Rules of this file: whether a rule
holds says whoever is handed in (:class:`Rules`); the model has no CEL of its own. A rule about the
value before (``oldSelf``) counts only where there is one; one that nobody can evaluate counts
nowhere, and :func:`unlooked` names it. What has not changed may stay wrong, but by no rule about
the value before.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Protocol

from attrs import frozen

from wavetank.model.api.causes import INVALID, Cause, join
from wavetank.model.api.codec import same_json
from wavetank.model.api.structural.schema import RULES, Node, of_field, of_items
from wavetank.model.api.wire import ABSENT

NOWHERE = "<nil>"
"""How the API server calls the path of a whole object."""


NO_VALUE = "rule evaluation error"
_BEFORE = r"\boldSelf\b"
_RESERVED = """as break const continue else false for function if import in let loop namespace null
package return true var void while"""


class Rules(Protocol):
    """Evaluates rules. A frozen value, so that it can stand in a world."""

    def understands(self, rule: str) -> bool:
        """Whether it can say anything of the rule at all."""

    def evaluate(self, rule: str, variables: Mapping[str, Any]) -> Any:
        """The rule's value for these (JSON data), or a :class:`Failed`."""


@frozen
class Formatted:
    """A ``text`` that is a time, a duration or bytes to a rule, by its ``format``."""

    text: str
    format: str


@frozen
class Maybe:
    """An optional ``value`` of CEL; None for none."""

    value: Any


class Failed(str):
    """Why a rule has no value."""


def broken(
    value: Any, node: Node, rules: Rules, path: str = "", old: Any = ABSENT
) -> Iterator[Cause]:
    """The rules that do not hold of a value; ``old``: what it was before, where that is known."""
    if value is None:
        return
    is_same = old is not ABSENT and same_json(old, value)
    for said in node.get(RULES) or ():
        if not is_same or re.search(_BEFORE, said.get("rule", "")):
            yield from _broken(said, value, node, rules, path, old)
    if isinstance(value, dict):
        before = old if isinstance(old, dict) else {}
        for name, item in value.items():
            inside = of_field(node, name)
            if inside:
                at = join(path, name) if "properties" in node else f"{path}[{name}]"
                yield from broken(item, inside, rules, at, before.get(name, ABSENT))
    elif isinstance(value, list) and of_items(node):
        for number, item in enumerate(value):
            was = item if is_same else _item_before(item, old, node)
            yield from broken(item, of_items(node), rules, f"{path}[{number}]", was)


def _item_before(item: Any, old: Any, node: Node) -> Any:
    """What an item was: known in a list that is a map, by its keys."""
    keys = node.get("x-kubernetes-list-map-keys") or ()
    for each in old if keys and isinstance(old, list) and isinstance(item, dict) else ():
        if isinstance(each, dict) and all(each.get(key) == item.get(key) for key in keys):
            return each
    return ABSENT


def _broken(
    said: Mapping[str, Any], value: Any, node: Node, rules: Rules, path: str, old: Any
) -> Iterator[Cause]:
    rule = said.get("rule", "")
    variables = {"self": _typed(value, node)}
    if re.search(_BEFORE, rule):
        was = None if old is ABSENT else _typed(_in_order_of(value, old, node), node)
        if was is None and not said.get("optionalOldSelf"):
            return
        variables["oldSelf"] = Maybe(was) if said.get("optionalOldSelf") else was
    if not rules.understands(rule):
        return
    found = rules.evaluate(rule, variables)
    if found is True:
        return
    at = (path + said.get("fieldPath", "")).lstrip(".") or NOWHERE
    if isinstance(found, Failed):
        yield Cause(path or NOWHERE, INVALID, f"{NO_VALUE}: {found}")
        return
    message = said.get("message") or f"failed rule: {rule}"
    worded = said.get("messageExpression")
    if worded and rules.understands(worded):
        text = rules.evaluate(worded, variables)
        message = text if isinstance(text, str) and not isinstance(text, Failed) else message
    yield Cause(at, said.get("reason") or INVALID, message)


def _in_order_of(value: Any, old: Any, node: Node) -> Any:
    """The value before; sets and maps that differ from the new one in order alone are equal."""
    if isinstance(value, dict) and isinstance(old, dict):
        return {
            name: _in_order_of(value.get(name), item, of_field(node, name) or {})
            for name, item in old.items()
        }
    if isinstance(value, list) and isinstance(old, list) and len(value) == len(old):
        has_order = node.get("x-kubernetes-list-type", "atomic") == "atomic"
        return old if has_order or any(item not in value for item in old) else value
    return old


def _spellings(name: str) -> tuple[str, ...]:
    """How a rule can call a field."""
    if name in _RESERVED.split():
        return name, f"__{name}__"
    for sign, word in (("__", "underscores"), (".", "dot"), ("-", "dash"), ("/", "slash")):
        name = name.replace(sign, f"__{word}__")
    return (name,)


def _typed(value: Any, node: Node) -> Any:
    """The value as CEL has it: of the type that its schema says, a field that is null left out."""
    if isinstance(value, str) and node.get("format") in ("byte", "date", "date-time", "duration"):
        return Formatted(value, node["format"])
    if isinstance(value, dict):
        return {
            spelled: _typed(item, of_field(node, name) or {})
            for name, item in value.items()
            if item is not None or "properties" not in node
            for spelled in (_spellings(name) if "properties" in node else (name,))
        }
    if isinstance(value, list):
        return [_typed(item, of_items(node)) for item in value]
    return float(value) if node.get("type") == "number" and type(value) is int else value


def unlooked(node: Any, rules: Rules | None) -> Iterator[str]:
    """The rules of a schema that nobody can evaluate."""
    if isinstance(node, Mapping):
        for said in node.get(RULES) or ():
            rule = said.get("rule", "") if isinstance(said, Mapping) else ""
            if rules is None or not rules.understands(rule):
                yield rule
        for key, item in node.items():
            if key not in (RULES, "default", "enum"):
                yield from unlooked(item, rules)
    elif isinstance(node, list):
        for item in node:
            yield from unlooked(item, rules)
