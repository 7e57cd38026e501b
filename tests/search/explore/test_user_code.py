"""The user's files switch a shortcut off if they defeat it, or cannot be read."""

import sys
from pathlib import Path

import pytest

from tests.search.explore.questions import invariant, search_problem
from wavetank.search.explore.explore import explore
from wavetank.search.explore.search import SearchOptions


@pytest.mark.slow
@pytest.mark.parametrize("read", ["group.node(1).timeout", "getattr(group.node(1), 'timeout')"])
def test_invariant_sees_state_that_symmetry_drops(
    read: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    (tmp_path / "my_timer.py").write_text(
        f"def law(group):\n    if group.node(1).applied and {read} == 4: yield 'late'"
    )
    monkeypatch.syspath_prepend(tmp_path)
    request.addfinalizer(lambda: sys.modules.pop("my_timer"))
    question = search_problem(
        "raft members=2 terms=2 proposals=0", invariant(__import__("my_timer").law)
    )
    explored = explore(question, how="symmetry")
    assert "my_timer.py, line 2 reads `timeout`" in explored.method.given_up[0]
    assert explored.trace is not None


@pytest.mark.slow
def test_imports_of_user_code_are_inspected_too(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    (tmp_path / "my_law.py").write_text("import my_words\ndef law(group): return ()\n")
    (tmp_path / "my_words.py").write_text("KIND = type(())\n")
    monkeypatch.syspath_prepend(tmp_path)
    law = __import__("my_law").law
    question = search_problem("raft members=1", invariant(law))
    request.addfinalizer(lambda: [sys.modules.pop(name) for name in ("my_law", "my_words")])
    means = SearchOptions(checkpoint=tmp_path / "run")
    assert "my_words.py, line 1" in explore(question, means=means).method.given_up[0]
    (tmp_path / "my_words.py").write_text("KIND = tuple\n")
    again = explore(question, means=means)
    assert not again.method.given_up
    assert "re-verified" in again.searched.remarks[-1]


@pytest.mark.slow
@pytest.mark.parametrize("load", ["import my_kinds", "my_kinds = __import__('my_kinds')"])
def test_an_installed_helper_disables_memoization(load, tmp_path, monkeypatch, request):
    (tmp_path / "site-packages").mkdir()
    (tmp_path / "site-packages" / "my_kinds.py").write_text("KIND = type(())")
    (tmp_path / "my_check.py").write_text(f"{load}\ndef check(group): return ()")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    question = search_problem("raft members=1", invariant(__import__("my_check").check))
    request.addfinalizer(lambda: [sys.modules.pop(name) for name in ("my_check", "my_kinds")])
    method = explore(question).method
    assert not method.tables and method.given_up[0].startswith("memoization disabled: my_")
