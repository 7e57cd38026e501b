"""YAML and JSON text as values that know their file, document and line.

Rules of this file: nothing in the text is executed. Plain scalars are read as kubectl reads them,
with two traps of YAML 1.1 left out: ``22:22`` is no base-60 number and a date is a string. JSON
objects may follow each other without anything between, as ``kubectl`` takes them.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from math import isfinite
from pathlib import Path
from typing import Any

import yaml
from attrs import frozen

from wavetank.support.errors import BadInput

DEPTH_MAX = 100
"""Levels of nesting; the deepest real manifests have about 25."""

EXPANSION_MAX = 100_000
"""Values that aliases may add to those that are written out: more is an alias bomb."""

_Loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


def _shown(text: str, most: int = 80) -> str:
    """What a manifest says, fit for a terminal: no control characters, and not without end."""
    plain = "".join(each if each.isprintable() else repr(each)[1:-1] for each in text)
    return plain if len(plain) <= most else f"{plain[: most - 20]}... ({len(plain)} characters)"


@frozen
class Place:
    """Where a value stands: file, number of the document, line, and path of fields."""

    file: str
    document: int
    line: int
    path: str = ""
    object: str = ""

    def error(self, message: str) -> BadInput:
        """The complaint about the value at this place."""
        what = f" ({_shown(self.object)})" if self.object else ""
        path = f"{_shown(self.path, 300)}: " if self.path else ""
        where = f"{self.file}: document {self.document}{what}, line {self.line}: "
        return BadInput(f"{where}{path}{_shown(message, 600)}")


@frozen
class NoJson:
    """A number that YAML has and JSON has not, as ``text``: ``.nan``, or one of 5,000 digits."""

    text: str


@frozen
class Located:
    """A value and its line: ``value`` is a dict or list of ``Located``, or a plain scalar."""

    value: Any
    line: int

    def plain(self) -> Any:
        """The value without its lines: JSON data."""
        if isinstance(self.value, dict):
            return {key: item.plain() for key, item in self.value.items()}
        if isinstance(self.value, list):
            return [item.plain() for item in self.value]
        return self.value

    def not_json(self, path: str = "") -> Iterator[tuple[str, NoJson]]:
        """The numbers in it that JSON has not, with their paths."""
        if isinstance(self.value, dict):
            for key, item in self.value.items():
                yield from item.not_json(f"{path}.{key}" if path else key)
        elif isinstance(self.value, list):
            for number, item in enumerate(self.value):
                yield from item.not_json(f"{path}[{number}]")
        elif isinstance(self.value, NoJson):
            yield path, self.value

    def line_of(self, path: str) -> int:
        """The line of the field at this path (``spec.ports[0].name``), or of what is nearest."""
        found, left = self, path
        while left:
            if left.startswith("[") and isinstance(found.value, list):
                number, _, left = left[1:].partition("]")
                left = left.removeprefix(".")
                if not number.isdecimal() or int(number) >= len(found.value):
                    break
                found = found.value[int(number)]
            elif isinstance(found.value, dict):
                if left.startswith("["):  # a key of a map: resources.limits[cpu]
                    left = left[1:].replace("]", "", 1)
                fits = [
                    key
                    for key in found.value
                    if left.startswith(key) and left[len(key) :][:1] in ("", ".", "[")
                ]
                if not fits:
                    break
                key = max(fits, key=len)
                left = left[len(key) :].removeprefix(".")
                found = found.value[key]
            else:
                break
        return found.line


def documents(text: str, file: str) -> Iterator[tuple[int, Located]]:
    """The non-empty documents of a YAML or JSON text, numbered from 1."""
    number = 0
    for part, line in _parts(text):
        loader = _Loader(part)
        try:
            while loader.check_node():
                number += 1
                found = _Builder(file, number, line).document(loader.get_node())
                if found.value is not None:
                    yield number, found
        except yaml.MarkedYAMLError as error:
            mark = error.problem_mark
            at = line + (mark.line + 1 if mark is not None else 1)
            raise BadInput(f"{file}: line {at}: not YAML: {error.problem}") from None
        except yaml.YAMLError as error:
            raise BadInput(f"{file}: not YAML: {' '.join(str(error).split())[:200]}") from None
        except RecursionError:
            raise BadInput(f"{file}: nested too deeply") from None
        finally:
            loader.dispose()


def _parts(text: str) -> list[tuple[str, int]]:
    """The text, or the JSON objects that follow each other in it, each with the lines before it."""
    if not text.lstrip().startswith("{"):
        return [(text, 0)]
    decoder = json.JSONDecoder()
    found: list[tuple[str, int]] = []
    at = 0
    while True:
        start = at + len(text[at:]) - len(text[at:].lstrip())
        if start == len(text):
            return [(part.replace("\t", " "), line) for part, line in found]
        try:
            _, at = decoder.raw_decode(text, start)
        except (ValueError, RecursionError):
            return [(text, 0)]
        found.append((text[start:at], text.count("\n", 0, start)))


class _Builder:
    """Turns a document's nodes into located values, within a bound on what aliases add."""

    def __init__(self, file: str, document: int, lines: int) -> None:
        self.file, self.number, self.lines = file, document, lines
        self.made: dict[int, tuple[Located, int]] = {}
        self.written = 0

    def document(self, node: Any) -> Located:
        found, size = self._build(node, 0, ())
        if size > self.written + EXPANSION_MAX:
            raise self._place(node).error("aliases expand without end")
        return found

    def _place(self, node: Any) -> Place:
        return Place(self.file, self.number, self._line(node))

    def _line(self, node: Any) -> int:
        return self.lines + int(node.start_mark.line) + 1

    def _build(self, node: Any, depth: int, inside: tuple[int, ...]) -> tuple[Located, int]:
        """The value, and of how many values it consists once every alias is written out."""
        if id(node) in inside:
            raise self._place(node).error("an alias refers to itself")
        if id(node) in self.made:
            return self.made[id(node)]
        if depth > DEPTH_MAX:
            raise self._place(node).error(f"nested more than {DEPTH_MAX} levels deep")
        self.written += 1
        line = self._line(node)
        if isinstance(node, yaml.ScalarNode):
            made = Located(_scalar(node), line), 1
        elif isinstance(node, yaml.SequenceNode):
            items = [self._build(item, depth + 1, (*inside, id(node))) for item in node.value]
            made = Located([item for item, _ in items], line), 1 + sum(size for _, size in items)
        else:
            made = self._mapping(node, depth, (*inside, id(node)))
        self.made[id(node)] = made
        return made

    def _mapping(self, node: Any, depth: int, inside: tuple[int, ...]) -> tuple[Located, int]:
        found: dict[str, Located] = {}
        merged: dict[str, Located] = {}
        size = 1
        for key, value in node.value:
            if not isinstance(key, yaml.ScalarNode):
                rendered = isinstance(key, yaml.MappingNode)
                hint = "; a template has to be rendered first" if rendered else ""
                raise self._place(key).error(f"expected a plain field name{hint}")
            item, count = self._build(value, depth + 1, inside)
            size += count
            if key.tag == "tag:yaml.org,2002:merge":
                for name, each in self._merged(item, value).items():
                    merged.setdefault(name, each)
                continue
            if key.value in found:
                raise self._place(key).error(f"the field {key.value!r} is given twice")
            found[key.value] = item
        return Located({**merged, **found}, self._line(node)), size

    def _merged(self, given: Located, node: Any) -> dict[str, Located]:
        """The fields that a merge key (``<<``) brings; of several objects the first wins."""
        several = given.value if isinstance(given.value, list) else [given]
        found: dict[str, Located] = {}
        for each in several:
            if not isinstance(each.value, dict):
                raise self._place(node).error("expected an object to merge, or a list of them")
            for name, item in each.value.items():
                found.setdefault(name, item)
        return found


def _scalar(node: Any) -> Any:
    tag, text = node.tag.rsplit(":", 1)[-1], node.value
    if tag == "null":
        return None
    if tag == "bool":
        return text.lower() in ("true", "yes", "on", "y")
    if tag == "int" and ":" not in text:
        return _integer(text)
    if tag == "float" and ":" not in text:
        try:
            number = float(text.replace("_", ""))
        except ValueError:
            number = float("nan")
        return number if isfinite(number) else NoJson(text)
    return text


def _integer(text: str) -> int | str | NoJson:
    digits = text.replace("_", "")
    if len(digits) > 4000:
        return NoJson(f"a number of {len(digits)} digits")
    try:
        if digits.lstrip("+-").startswith("0") and digits.lstrip("+-").isdecimal():
            return int(digits, 8)
        return int(digits, 0)
    except ValueError:
        return text


def read_text(path: Path) -> str:
    """The text of a file. Raises ``BadInput`` where it cannot be had."""
    try:
        return path.read_text(encoding="utf-8-sig")
    except OSError as error:
        raise BadInput(f"{path}: cannot be read: {error.strerror}") from None
    except UnicodeDecodeError:
        raise BadInput(f"{path}: not text in UTF-8") from None
