"""The bugs in this folder's README.md, which is the only description of each defect."""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import NamedTuple

PAGE = Path(__file__).with_name("README.md")

_ROW = re.compile(r"^\| `([a-z][a-z-]+)`(?: \((\w+)\))? \| (.*) \|$", re.MULTILINE)
_SAME_CAUSE = re.compile(r"As in `([a-z-]+)`")


class Defect(NamedTuple):
    """A row. ``bug`` is its ID in the model's catalogue, or empty."""

    name: str
    bug: str
    trigger: str
    expected: str
    observed: str
    cause: str
    classification: str

    @property
    def first_with_cause(self) -> str:
        """The name of the defect whose row describes this one's cause."""
        return found[1] if (found := _SAME_CAUSE.match(self.cause)) else self.name


@cache
def defects() -> dict[str, Defect]:
    """Return the rows by name."""
    rows = _ROW.findall(PAGE.read_text(encoding="utf-8"))
    return {name: Defect(name, bug, *cells.split(" | ")) for name, bug, cells in rows}


def count_causes(names: Iterable[str]) -> int:
    """Return the number of distinct causes of these defects."""
    return len({defects()[name].first_with_cause for name in names})
