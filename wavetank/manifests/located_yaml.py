"""Parses YAML and JSON into values that carry their file, document and line.

Nothing in the input is executed. Plain scalars are parsed as kubectl parses them, without two YAML
1.1 pitfalls: ``22:22`` is not a base-60 number, and a date is a string. As with kubectl, JSON
objects may be concatenated without a separator.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from math import isfinite
from pathlib import Path
from typing import Any

import yaml
from attrs import field

from wavetank.model.values import frozen
from wavetank.support.errors import BadInput

MAX_DEPTH = 100
"""Maximum nesting depth. The deepest real manifests have about 25 levels."""

MAX_ALIAS_EXPANSION = 100_000
"""Maximum number of values that alias expansion may add. More is treated as an alias bomb."""

_Loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)

_NON_SPACE = re.compile(r"\S")
_JSON_TOKEN = re.compile(r'"[^"\\]*(?:\\.[^"\\]*)*"|[\[\]{}\n]|[^\s"\[\]{},:]+')
_SURROGATE = re.compile(r"[\ud800-\udfff]")


def _printable(text: str, limit: int = 80) -> str:
    """Make manifest text safe for a terminal: escape control characters and truncate it."""
    plain = "".join(each if each.isprintable() else repr(each)[1:-1] for each in text)
    return plain if len(plain) <= limit else f"{plain[: limit - 20]}... ({len(plain)} characters)"


@frozen
class SourceLocation:
    """The source location of a value: file, document number, line, field path and object.

    ``template`` is the Helm template that the document names in a ``# Source:`` comment. ``tree``
    is the parsed object, for the lines of its fields.
    """

    file: str
    document: int
    line: int
    path: str = ""
    object: str = ""
    template: str = ""
    tree: Located | None = field(default=None, eq=False, repr=False)

    def error(self, message: str) -> BadInput:
        """Return a ``BadInput`` with this location prefixed to ``message``."""
        what = f" ({_printable(self.object)})" if self.object else ""
        path = f"{_printable(self.path, 300)}: " if self.path else ""
        where = f"{self.file}: document {self.document}{what}, line {self.line}: "
        return BadInput(f"{where}{path}{_printable(message, 600)}")


@frozen
class NonJsonNumber:
    """A YAML number that JSON cannot represent, such as ``.nan`` or one with 5,000 digits."""

    text: str


@frozen
class Located:
    """A value and its line. ``value`` is a scalar, or a dict or list of ``Located``."""

    value: Any
    line: int

    def plain(self) -> Any:
        """Return the value as JSON data, without line numbers."""
        if isinstance(self.value, dict):
            return {key: item.plain() for key, item in self.value.items()}
        if isinstance(self.value, list):
            return [item.plain() for item in self.value]
        return self.value

    def not_json(self, path: str = "") -> Iterator[tuple[str, NonJsonNumber]]:
        """Yield the path and value of each number that JSON cannot represent."""
        if isinstance(self.value, dict):
            for key, item in self.value.items():
                yield from item.not_json(f"{path}.{key}" if path else key)
        elif isinstance(self.value, list):
            for number, item in enumerate(self.value):
                yield from item.not_json(f"{path}[{number}]")
        elif isinstance(self.value, NonJsonNumber):
            yield path, self.value

    def line_of(self, path: str) -> int:
        """Return the line of the field at ``path`` (``spec.ports[0].name``), or its nearest
        parent.
        """
        current, rest = self, path
        while rest:
            if rest.startswith("[") and isinstance(current.value, list):
                number, _, rest = rest[1:].partition("]")
                rest = rest.removeprefix(".")
                if not number.isdecimal() or int(number) >= len(current.value):
                    break
                current = current.value[int(number)]
            elif isinstance(current.value, dict):
                if rest.startswith("["):  # a map key, as in resources.limits[cpu]
                    rest = rest[1:].replace("]", "", 1)
                matching = [
                    key
                    for key in current.value
                    if rest.startswith(key) and rest[len(key) :][:1] in ("", ".", "[")
                ]
                if not matching:
                    break
                key = max(matching, key=len)
                rest = rest[len(key) :].removeprefix(".")
                current = current.value[key]
            else:
                break
        return current.line


def parse_documents(text: str, file: str) -> Iterator[tuple[int, Located]]:
    """Yield the non-empty documents of a YAML or JSON text, with their numbers counted from 1."""
    parse = _JsonParser(text, file).documents() if _is_json(text) else _parse_yaml(text, file)
    return ((number, found) for number, found in enumerate(parse, 1) if found.value is not None)


def _parse_yaml(text: str, file: str) -> Iterator[Located]:
    try:
        for number, node in enumerate(yaml.compose_all(text, _Loader), 1):
            yield _DocumentBuilder(file, number).document(node)
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark
        line = mark.line + 1 if mark is not None else 1
        raise BadInput(f"{file}: line {line}: invalid YAML: {error.problem}") from None
    except yaml.YAMLError as error:
        raise BadInput(f"{file}: invalid YAML: {' '.join(str(error).split())[:200]}") from None
    except RecursionError:
        raise BadInput(f"{file}: nested too deeply") from None


def _is_json(text: str) -> bool:
    """Return whether the text is a JSON object, optionally followed by more JSON values."""
    decode, rest = json.JSONDecoder().raw_decode, _NON_SPACE.search(text)
    if rest is None or rest[0] != "{":
        return False
    try:
        while rest is not None:
            rest = _NON_SPACE.search(text, decode(text, rest.start())[1])
    except (ValueError, RecursionError):
        return False
    return True


class _JsonParser:
    """Converts a text that is known to be valid JSON to :class:`Located` values.

    A YAML 1.1 parser cannot do this: it rejects surrogate-pair escapes and some characters that
    JSON strings may contain, and reads ``1e3`` as a string.
    """

    def __init__(self, text: str, file: str) -> None:
        self.file, self.number, self.line = file, 0, 1
        self.tokens = self._tokenize(text)

    def documents(self) -> Iterator[Located]:
        for token in self.tokens:
            self.number += 1
            yield self._value(token, 0)

    def _tokenize(self, text: str) -> Iterator[str]:
        for match in _JSON_TOKEN.finditer(text):
            if match[0] == "\n":
                self.line += 1
            else:
                yield match[0]

    def _error(self, message: str) -> BadInput:
        return SourceLocation(self.file, self.number, self.line).error(message)

    def _value(self, token: str, depth: int) -> Located:
        line = self.line
        if depth > MAX_DEPTH:
            raise self._error(f"nested more than {MAX_DEPTH} levels deep")
        if token == "[":
            items = iter(self.tokens.__next__, "]")
            return Located([self._value(item, depth + 1) for item in items], line)
        if token != "{":
            return Located(_parse_json_scalar(token), line)
        fields: dict[str, Located] = {}
        for key in map(_parse_json_scalar, iter(self.tokens.__next__, "}")):
            if key in fields:
                raise self._error(f"duplicate field {key!r}")
            fields[key] = self._value(next(self.tokens), depth + 1)
        return Located(fields, line)


def _parse_json_scalar(token: str) -> Any:
    """Parse a string, number or literal. As in Go, a lone surrogate becomes U+FFFD."""
    if token[0] == '"':
        return _SURROGATE.sub("\ufffd", json.loads(token)) if "\\" in token else token[1:-1]
    value = json.loads(token)
    if isinstance(value, float) and not isfinite(value):
        return NonJsonNumber(token)
    return _parse_integer(token) if type(value) is int else value


class _DocumentBuilder:
    """Converts a document's YAML nodes to :class:`Located` values, limiting alias expansion."""

    def __init__(self, file: str, document: int) -> None:
        self.file, self.number = file, document
        self.made: dict[int, tuple[Located, int]] = {}
        self.written = 0

    def document(self, node: Any) -> Located:
        found, size = self._build(node, 0, ())
        if size > self.written + MAX_ALIAS_EXPANSION:
            raise self._place(node).error(
                f"YAML aliases expand to more than {MAX_ALIAS_EXPANSION:,} values"
            )
        return found

    def _place(self, node: Any) -> SourceLocation:
        return SourceLocation(self.file, self.number, self._line(node))

    def _line(self, node: Any) -> int:
        return int(node.start_mark.line) + 1

    def _build(self, node: Any, depth: int, ancestors: tuple[int, ...]) -> tuple[Located, int]:
        """Return the node's value and its size, counted in values with all aliases expanded."""
        if id(node) in ancestors:
            raise self._place(node).error("a YAML alias refers to itself")
        if id(node) in self.made:
            return self.made[id(node)]
        if depth > MAX_DEPTH:
            raise self._place(node).error(f"nested more than {MAX_DEPTH} levels deep")
        self.written += 1
        line = self._line(node)
        if isinstance(node, yaml.ScalarNode):
            built = Located(_parse_scalar(node), line), 1
        elif isinstance(node, yaml.SequenceNode):
            items = [self._build(item, depth + 1, (*ancestors, id(node))) for item in node.value]
            built = Located([item for item, _ in items], line), 1 + sum(size for _, size in items)
        else:
            built = self._mapping(node, depth, (*ancestors, id(node)))
        self.made[id(node)] = built
        return built

    def _mapping(self, node: Any, depth: int, ancestors: tuple[int, ...]) -> tuple[Located, int]:
        fields: dict[str, Located] = {}
        merged: dict[str, Located] = {}
        size = 1
        for key, value in node.value:
            if not isinstance(key, yaml.ScalarNode):
                rendered = isinstance(key, yaml.MappingNode)
                hint = "; if this is a template, render it first" if rendered else ""
                raise self._place(key).error(f"expected a string as the field name{hint}")
            item, count = self._build(value, depth + 1, ancestors)
            size += count
            if key.tag == "tag:yaml.org,2002:merge":
                for name, each in self._merged(item, value).items():
                    merged.setdefault(name, each)
                continue
            if key.value in fields:
                raise self._place(key).error(f"duplicate field {key.value!r}")
            fields[key.value] = item
        return Located({**merged, **fields}, self._line(node)), size

    def _merged(self, given: Located, node: Any) -> dict[str, Located]:
        """Return the fields added by a merge key (``<<``). Among several mappings, the first
        wins.
        """
        several = given.value if isinstance(given.value, list) else [given]
        found: dict[str, Located] = {}
        for each in several:
            if not isinstance(each.value, dict):
                raise self._place(node).error(
                    "expected a mapping or a list of mappings after the merge key <<"
                )
            for name, item in each.value.items():
                found.setdefault(name, item)
        return found


def _parse_scalar(node: Any) -> Any:
    tag, text = node.tag.rsplit(":", 1)[-1], node.value
    if tag == "null":
        return None
    if tag == "bool":
        return text.lower() in ("true", "yes", "on", "y")
    if tag == "int" and ":" not in text:
        return _parse_integer(text)
    if tag == "float" and ":" not in text:
        try:
            number = float(text.replace("_", ""))
        except ValueError:
            number = float("nan")
        return number if isfinite(number) else NonJsonNumber(text)
    return text


def _parse_integer(text: str) -> int | str | NonJsonNumber:
    digits = text.replace("_", "")
    if len(digits) > 4000:
        return NonJsonNumber(f"a number of {len(digits)} digits")
    try:
        if digits.lstrip("+-").startswith("0") and digits.lstrip("+-").isdecimal():
            return int(digits, 8)
        return int(digits, 0)
    except ValueError:
        return text


def read_text(path: Path) -> str:
    """Return a file's text. Raises ``BadInput`` if it is unreadable or not UTF-8."""
    try:
        return path.read_text(encoding="utf-8-sig")
    except OSError as error:
        raise BadInput(f"{path}: cannot be read: {error.strerror}") from None
    except UnicodeDecodeError:
        raise BadInput(f"{path}: not UTF-8 text; save it as UTF-8") from None
