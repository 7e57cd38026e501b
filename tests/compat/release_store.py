"""The store of frozen fixtures, which holds each distinct file once.

A release's folder has the files that no earlier release had, and an index of all its files.
``releases/README.md`` has the format. To get a release's complete folder:

    python tests/compat/release_store.py RELEASE TARGET
"""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from fnmatch import fnmatchcase
from functools import cached_property
from pathlib import Path

STORE = Path(__file__).resolve().parent / "releases"
INDEX = "index.txt"


@dataclass(frozen=True)
class Release:
    """The fixtures of one release. A *path* is relative to the release's complete folder."""

    name: str
    store: Path = STORE

    @cached_property
    def index(self) -> dict[str, Path]:
        """The stored file of each path. It may have another name, or be in an earlier release."""
        index = {}
        for line in (self.store / self.name / INDEX).read_text("utf-8").splitlines():
            path, owner, *renamed = line.split("\t")
            index[path] = self.store.joinpath(owner, *(renamed or [path]))
        return index

    def glob(self, pattern: str) -> dict[str, Path]:
        """Return the stored file of each path that matches. ``*`` also matches slashes."""
        return {path: file for path, file in self.index.items() if fnmatchcase(path, pattern)}

    def file(self, pattern: str) -> Path:
        """Return the stored file of the only path that matches."""
        (file,) = self.glob(pattern).values()
        return file

    def unpack(self, target: Path, folder: str = "") -> Path:
        """Copy one folder of the release, or all of it, to ``target``, and return that."""
        files = self.glob(f"{folder}/*") if folder else self.index
        if not files:
            raise FileNotFoundError(f"the release {self.name} has no folder {folder}")
        for path, file in files.items():
            copy = target / Path(path).relative_to(folder)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(file, copy)
        return target


def group_by_content(releases: Iterable[Release], *patterns: str) -> list[list[Release]]:
    """Group the releases in which the same paths match, and have the same content."""
    groups: dict[tuple[tuple[str, Path], ...], list[Release]] = {}
    for release in releases:
        files = tuple(each for pattern in patterns for each in release.glob(pattern).items())
        groups.setdefault(files, []).append(release)
    return list(groups.values())


def stored_files(folder: Path) -> list[Path]:
    """Return the fixtures in a release's folder, without its index."""
    files = (each for each in folder.rglob("*") if each.is_file() and each != folder / INDEX)
    return sorted(each for each in files if "__pycache__" not in each.parts)


def index_release(folder: Path) -> None:
    """Write the index of a release's complete folder, and delete the files that are copies."""
    store = folder.parent
    if (folder / INDEX).exists():
        raise FileExistsError(f"{folder} has an index already")
    earlier = (index.parent for index in store.glob(f"*/{INDEX}"))
    originals = {file.read_bytes(): file for each in earlier for file in stored_files(each)}
    lines = []
    copies = []
    for file in stored_files(folder):
        original = originals.setdefault(file.read_bytes(), file)
        if original != file:
            copies.append(file)
        path = file.relative_to(folder).as_posix()
        owner, stored_path = original.relative_to(store).as_posix().split("/", 1)
        columns = [path, owner] if stored_path == path else [path, owner, stored_path]
        lines.append("\t".join(columns) + "\n")
    (folder / INDEX).write_text("".join(lines), "utf-8")
    for file in copies:
        file.unlink()
    for each in sorted(folder.rglob("*"), reverse=True):
        if each.is_dir() and not any(each.iterdir()):
            each.rmdir()


if __name__ == "__main__":
    names = sorted(index.parent.name for index in STORE.glob(f"*/{INDEX}"))
    if len(sys.argv) != 3 or sys.argv[1] not in names:
        sys.exit(f"usage: python {sys.argv[0]} {{{','.join(names)}}} TARGET")
    Release(sys.argv[1]).unpack(Path(sys.argv[2]))
