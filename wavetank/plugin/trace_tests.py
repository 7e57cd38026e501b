"""Selects the test through which a trace replays, among those that pytest has collected."""

from __future__ import annotations

from collections.abc import Sequence
from difflib import SequenceMatcher
from pathlib import Path

import pytest

from wavetank.core.errors import BadInput
from wavetank.core.output.safe_text import escape_output
from wavetank.core.traces.saved_tests import KindOfTest, SavedTest
from wavetank.plugin.tank_fixture import is_searched

MAX_CANDIDATES = 10


def kind_of(item: pytest.Item) -> KindOfTest | None:
    """Return how a test uses wavetank, or None if no trace may start it."""
    if not isinstance(item, pytest.Function):
        return None
    if is_searched(item):
        return KindOfTest.FUNCTION
    if hasattr(item.cls, "wavetank_machine") and item.name == "runTest":
        return KindOfTest.TEST_CASE
    return KindOfTest.PLAIN if "tank_simulation" in item.fixturenames else None


def select_test(saved: SavedTest, tests: Sequence[pytest.Item]) -> pytest.Function | None:
    """Return the test with the saved ID. If its file is gone, return the only one of its name."""
    name = _without_file(saved.nodeid)
    named = [each for each in _of_kind(saved, tests) if _without_file(each.nodeid) == name]
    if exact := [each for each in named if each.nodeid == saved.nodeid]:
        return exact[0]
    if not named or (named[0].config.rootpath / saved.file).is_file():
        return None
    moved = [each for each in named if each.path.name == saved.file.name] or named
    return moved[0] if len(moved) == 1 else None


def runs_machine_itself(saved: SavedTest, tests: Sequence[pytest.Item]) -> bool:
    """Return whether the saved ``runTest`` exists, but belongs to no machine's ``TestCase``."""
    others = (each for each in tests if kind_of(each) is None)
    return saved.kind is KindOfTest.TEST_CASE and any(e.nodeid == saved.nodeid for e in others)


def missing_test_error(
    saved: SavedTest, tests: Sequence[pytest.Item], where: str, not_imported: Sequence[Path] = ()
) -> BadInput:
    """Return the error for a trace without its test. Nothing is guessed, since any test fits."""
    text = f"the trace replays through {saved.nodeid}, but {where} has no such {saved.kind.value}"
    if not_imported:
        names = ", ".join(each.name for each in not_imported)
        text += f"; these tests could not be imported: {names}"
    candidates = sorted(
        (each.nodeid for each in _of_kind(saved, tests)),
        key=lambda nodeid: (-SequenceMatcher(None, nodeid, saved.nodeid[:500]).ratio(), nodeid),
    )
    if not candidates:
        return BadInput(escape_output(f"{text}; restore the test, or delete the trace"))
    listed = ", ".join(candidates[:MAX_CANDIDATES])
    if others := candidates[MAX_CANDIDATES:]:
        listed += f" and {len(others):,} more"
    advice = f"if the test was renamed, set {saved.field} in the trace to one of: {listed}"
    return BadInput(escape_output(f"{text}; {advice}"))


def _of_kind(saved: SavedTest, tests: Sequence[pytest.Item]) -> list[pytest.Function]:
    functions = (each for each in tests if isinstance(each, pytest.Function))
    return [each for each in functions if kind_of(each) is saved.kind]


def _without_file(nodeid: str) -> str:
    return nodeid.partition("::")[2]
