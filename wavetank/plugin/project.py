"""Imports a project's test modules, so that ``pytest traces`` finds the code that traces need.

The modules are those that a plain ``pytest`` in the project collects. Nothing in a trace file
decides what is imported.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

_ERRORS_KEY = pytest.StashKey[list[str]]()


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


def _import_collector_tree(collector: pytest.Collector, roots: list[Path]) -> Iterator[str]:
    report = collector.ihook.pytest_make_collect_report(collector=collector)
    if report.failed:
        yield collector.path.name
    for child in report.result if isinstance(collector, pytest.Directory) else ():
        is_wanted = any(child.path.is_relative_to(r) or r.is_relative_to(child.path) for r in roots)
        if is_wanted and isinstance(child, pytest.Directory | pytest.Module):
            yield from _import_collector_tree(child, roots)
