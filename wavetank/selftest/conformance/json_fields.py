"""Reads the fields of a recorded line, with errors that name the field and the expected form."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, NamedTuple

from wavetank.core.errors import BadInput, require_known
from wavetank.core.traces.codec import TYPE_DESCRIPTIONS
from wavetank.model.api.causes import describe_json_value


class JsonField(NamedTuple):
    """A JSON value. If it has another form, the methods raise ``BadInput`` with ``path``."""

    value: Any
    path: str

    def require(self, is_valid: object, expected: str) -> Any:
        """Return the value if it is valid. ``expected`` describes the valid values."""
        if not is_valid:
            found = describe_json_value(self.value)
            raise BadInput(f"{self.path}: expected {expected}, found {found}")
        return self.value

    def of_type(self, kind: type) -> Any:
        """Return the value, which must be of this JSON type."""
        return self.require(type(self.value) is kind, TYPE_DESCRIPTIONS[kind])

    def number(self) -> int:
        """Return the value, which must be a non-negative integer."""
        is_valid = type(self.value) is int and self.value >= 0
        return int(self.require(is_valid, "a non-negative integer"))

    def one_of(self, known: Collection[str]) -> str:
        """Return the value, which must be one of these strings."""
        require_known("value", self.of_type(str), known, self.path)
        return str(self.value)

    def has(self, name: str) -> bool:
        """Return whether an object has this field."""
        return name in self.of_type(dict)

    def get(self, name: str, default: Any = None) -> JsonField:
        """Return a field of an object. A ``default`` replaces one that is missing or empty."""
        if not self.has(name) and default is None:
            raise BadInput(f"{self.path} has no field {name!r}")
        value = self.value[name] if default is None else self.value.get(name) or default
        return JsonField(value, f"{self.path}.{name}")

    def items(self) -> list[JsonField]:
        """Return the items of a list."""
        return [JsonField(each, f"{self.path}[{n}]") for n, each in enumerate(self.of_type(list))]
