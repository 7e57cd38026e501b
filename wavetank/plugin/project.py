"""Imports a project's test modules, so that ``pytest traces`` finds the code that traces need.

The modules are those that a plain ``pytest`` in the project collects. Nothing in a trace file
decides what is imported.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

_ERRORS_KEY = pytest.StashKey[list[str]]()
_TESTS_KEY = pytest.StashKey[list[pytest.Item]]()


def import_project_tests(session: pytest.Session) -> list[str]:
    """Import the test modules and their ``conftest.py`` files once. Return those that failed."""
    if _ERRORS_KEY not in session.stash:
        config = session.config
        failed = session.stash[_ERRORS_KEY] = list[str]()
        patterns = config.getini("testpaths")
        roots = [path for each in patterns for path in config.rootpath.glob(each)]
        top = pytest.Dir.from_parent(session, path=config.rootpath)
        failed += _import_collector_tree(top, roots or [config.rootpath])
    return session.stash[_ERRORS_KEY]


def find_test(session: pytest.Session, nodeid: str) -> pytest.Item | None:
    """Return a test of this session, or of the modules that were imported for its traces."""
    tests = (*session.items, *session.stash.get(_TESTS_KEY, []))
    return next((each for each in tests if each.nodeid == nodeid), None)


def _import_collector_tree(collector: pytest.Collector, roots: list[Path]) -> Iterator[str]:
    report = collector.ihook.pytest_make_collect_report(collector=collector)
    if report.failed:
        yield collector.path.name
    for child in report.result:
        is_wanted = any(child.path.is_relative_to(r) or r.is_relative_to(child.path) for r in roots)
        if isinstance(child, pytest.Item):
            child.session.stash.setdefault(_TESTS_KEY, []).append(child)
        elif is_wanted and isinstance(child, pytest.Directory | pytest.Module | pytest.Class):
            yield from _import_collector_tree(child, roots)
