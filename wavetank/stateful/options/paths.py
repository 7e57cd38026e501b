"""Finds the files that a test names by a relative path."""

from __future__ import annotations

import inspect
from collections.abc import Iterable
from functools import partial
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING

from attrs import evolve

from wavetank.core.files.bundled_files import resolve_bundled
from wavetank.core.platforms import with_slashes
from wavetank.manifests.files import parse_values_files
from wavetank.manifests.repository import ReadOptions

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass


def manifest_paths(
    machine: MachineClass, manifests: str | Path | Iterable[str | Path]
) -> list[str]:
    """Resolve relative paths from the test file's folder upward, and last from the working one."""
    names = [manifests] if isinstance(manifests, str | Path) else list(manifests)
    return [option_path(machine, "manifests", name) for name in names]


def option_path(machine: MachineClass, option: str, name: str | Path) -> str:
    """Resolve a path in an option like those of ``manifests``, from the class that sets it."""
    return _find(name, _folders_of(next(e for e in machine.__mro__ if option in vars(e))))


def values_files(
    machine: MachineClass, values: str | Path | Iterable[str | Path]
) -> tuple[tuple[str, str], ...]:
    """Return the option ``values`` as pairs of a chart ("" for all) and a file."""
    entries = [values] if isinstance(values, str | Path) else list(values)
    return tuple(parse_values_files(entries, "values:", partial(option_path, machine, "values")))


def with_resolved_paths(machine: MachineClass, options: ReadOptions) -> ReadOptions:
    """Return the option ``read_options`` with paths that hold in any working directory."""
    resolve = partial(option_path, machine, "read_options")
    owner = next(each for each in machine.__mro__ if "read_options" in vars(each))
    anchored = (
        str(folder / pattern)
        for folder in _folders_of(owner)
        for pattern in options.exclude
        if "/" in with_slashes(pattern)
    )
    return evolve(
        options,
        exclude=(*options.exclude, *anchored),
        values=tuple((chart and resolve(chart), resolve(file)) for chart, file in options.values),
        sources={url: resolve(folder) for url, folder in options.sources.items()},
    )


def applied_path(machine: type, name: str) -> str:
    """Resolve a relative path from the working folder, and then from the test files' upward."""
    if Path(name).exists():
        return name
    own = takewhile(lambda each: not each.__module__.startswith("wavetank."), machine.__mro__)
    return _find(name, (folder for each in own for folder in _folders_of(each)))


def _folders_of(owner: type) -> list[Path]:
    """Return the folder of a class's file and those above it, up to the project's."""
    try:
        folders = list(Path(inspect.getfile(owner)).resolve().parents)
    except OSError, TypeError:
        return []
    project = next((f for f in folders if (f / "pyproject.toml").exists() or f == Path.cwd()), None)
    return folders[: folders.index(project) + 1] if project else folders[:2]


def _find(name: str | Path, folders: Iterable[Path]) -> str:
    found = next((f / name for f in folders if (f / name).exists()), resolve_bundled(Path(name)))
    return str(found.relative_to(Path.cwd()) if found.is_relative_to(Path.cwd()) else found)
