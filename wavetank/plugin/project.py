"""Imports a project's test modules, so that ``pytest traces`` finds the code that traces need.

The modules are those that a plain ``pytest`` in the project collects. Nothing in a trace file
decides what is imported.

The modules are only imported, and plugins do not hear of the nodes that lead to them. Collecting
them too would harm pytest's own collection: fixtures belong to the first node that is collected for
their file, and a generator gives its parameters only once. ``--last-failed`` would also hide some.
``collected.py`` collects tests once pytest's own collection is over.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from unittest import SkipTest

import pytest
from attrs import define, field

from wavetank.plugin.collected import is_in_test_paths, is_selected


@define
class _Project:
    """The ``modules`` that were imported, and the files that ``failed``.

    ``stages`` counts the stages of :func:`import_in_stages` that are done.
    """

    modules: dict[Path, pytest.Module] = field(factory=dict)
    failed: list[Path] = field(factory=list)
    stages: int = 0


_PROJECT_KEY = pytest.StashKey[_Project]()


def _project_of(session: pytest.Session) -> _Project:
    return session.stash.setdefault(_PROJECT_KEY, _Project())


def import_in_stages(session: pytest.Session) -> Iterator[None]:
    """Import the modules that the command line selects, and then all. Yield before each stage.

    The caller stops once it has its code, since the others' ``conftest.py`` files can have hooks.
    A module that is not selected also cannot take the name of one that is.
    """
    project = _project_of(session)
    for is_wanted in (is_selected, is_in_test_paths)[project.stages :]:
        yield
        top = pytest.Dir.from_parent(session, path=session.config.rootpath)
        _import_tree(project, top, partial(is_wanted, session))
        project.stages += 1


def failed_imports(session: pytest.Session) -> list[str]:
    """Return the names of the modules and folders that could not be imported."""
    return [each.name for each in _project_of(session).failed]


def _import_tree(
    project: _Project, folder: pytest.Directory, is_wanted: Callable[[Path], bool]
) -> None:
    report = _collect_unnoticed(folder)  # this imports its conftest.py
    if report.failed:
        project.failed.append(folder.path)
    for child in report.result:
        is_known = child.path in project.modules or child.path in project.failed
        if is_known or not is_wanted(child.path):
            continue
        if isinstance(child, pytest.Directory):
            _import_tree(project, child, is_wanted)
        elif isinstance(child, pytest.Module):
            _import_module(project, child)


def _import_module(project: _Project, module: pytest.Module) -> None:
    try:
        with suppress(pytest.skip.Exception, SkipTest):
            _ = module.obj
            project.modules[module.path] = module
    except Exception, pytest.fail.Exception:
        project.failed.append(module.path)


def _collect_unnoticed(collector: pytest.Collector) -> pytest.CollectReport:
    """Call only pytest's basic implementation of the hook, without any plugin's wrapper."""
    runner = collector.config.pluginmanager.get_plugin("runner")
    assert runner is not None
    report: pytest.CollectReport = runner.pytest_make_collect_report(collector)
    return report
