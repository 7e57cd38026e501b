"""Texts with a random part, such as a configuration file with a generated password.

An expectation masks such a text whole. Two runs of the same spec show which part is random, and so
whether an edit changes the rest.
"""

from __future__ import annotations

import re
from base64 import b64decode
from collections.abc import Callable
from contextlib import suppress
from functools import cached_property
from typing import Any

from attrs import define

from wavetank.invariants.served.final_state import StateEntries
from wavetank.invariants.served.fresh_start import kind_of_entry
from wavetank.invariants.served.state_comparison import differences, shared_prefix
from wavetank.programs.operators.cluster import OperatorCluster

_TOKEN = re.compile(r"[\w+/-]+=*|.")
"""A word, which may be base64, or any other character."""


def decoded(name: str, value: Any) -> Any:
    """Return a value of an entry, as text if it is the base64 of a Secret."""
    if kind_of_entry(name) == "Secret" and isinstance(value, str):
        with suppress(ValueError):
            return b64decode(value, validate=True).decode()
    return value


def _common_pattern(one: str, other: str) -> str:
    """Return a pattern for two versions of a text, with a wildcard where their lines differ."""
    lines = one.split("\n"), other.split("\n")
    if len(lines[0]) != len(lines[1]):
        return "(?s:.*)"
    patterns = []
    for first, second in zip(*lines, strict=True):
        head = shared_prefix(*map(_TOKEN.findall, (first, second)))
        backwards = (
            [e[::-1] for e in _TOKEN.findall(line, len(head))][::-1] for line in (first, second)
        )
        tail = shared_prefix(*backwards)[::-1]
        patterns.append(re.escape(head) + ".*" * (first != second) + re.escape(tail))
    return "\n".join(patterns)


@define(slots=False)
class RandomTexts:
    """The texts of two fresh starts: ``earlier`` without an edit, ``fresh`` with it.

    ``repeat`` runs the one without the edit again.
    """

    earlier: dict[str, Any]
    fresh: StateEntries
    repeat: Callable[[], OperatorCluster]

    @cached_property
    def _changed(self) -> dict[tuple[str, str], tuple[Any, Any]]:
        return self._differences_from_earlier(self.fresh)

    @cached_property
    def _random(self) -> dict[tuple[str, str], tuple[Any, Any]]:
        return self._differences_from_earlier(self.repeat().final_state(is_detailed=True))

    def _differences_from_earlier(
        self, state: StateEntries
    ) -> dict[tuple[str, str], tuple[Any, Any]]:
        return {
            (name, path): (decoded(name, old), decoded(name, value))
            for name, content in state
            if name in self.earlier
            for path, value, old in differences(content, self.earlier[name])
            if isinstance(value, str) and isinstance(old, str)
        }

    def former_pattern(self, name: str, path: str) -> re.Pattern[str] | None:
        """Return what a text matches without the edit, if that changes a part which is fixed."""
        if (place := (name, path)) not in self._changed or place not in self._random:
            return None
        pattern = re.compile(_common_pattern(*self._random[place]))
        return None if pattern.fullmatch(self._changed[place][1]) else pattern
