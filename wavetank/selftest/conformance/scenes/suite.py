"""The ``scenes`` suite: one real component at a time, compared write by write."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import Any

from wavetank.core.errors import BadInput, truncate_name
from wavetank.selftest.conformance.result import ScenarioResult
from wavetank.selftest.conformance.scenes.replay import first_difference
from wavetank.selftest.conformance.scenes.script import read_scenes
from wavetank.selftest.conformance.suite import Suite


class ScenesSuite(Suite[Any, ScenarioResult]):
    """A case is a scene. Only those whose name contains ``only`` are read."""

    fields = frozenset({"role", "lines"})
    case_noun = result_noun = ("scene", "scenes")
    json_keys = ("scenes", "differences")

    def __init__(self, only: str = "") -> None:
        self.only = only

    def select(self, scenes: Iterable[Any]) -> list[Any]:
        """Return the scenes that match ``only``. Raises :class:`BadInput` if none does."""
        selected = [each for each in scenes if self.only in each["name"]]
        if not selected:
            raise BadInput(
                f"--only {truncate_name(self.only)}: no scene name contains this text; try "
                "'scheduler'"
            )
        return selected

    def read(self, path: Path) -> list[Any]:
        return self.select(read_scenes(path))

    def run(self, case: Any) -> list[ScenarioResult]:
        text = first_difference(case)
        return [ScenarioResult(text.partition("\n")[0] or case["name"], text)]
