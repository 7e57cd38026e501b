"""Reads directories as they are on disk, or as they were at another revision."""

from __future__ import annotations

import os
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from wavetank.core.support.errors import BadInput
from wavetank.core.support.input_files import read_bytes

MANIFEST_SUFFIXES = (".yaml", ".yml", ".json")

_IGNORED_DIRECTORIES = (".git", ".hg", ".terraform", ".tox", ".venv", "node_modules", "__pycache__")
_MAX_SYMLINK_HOPS = 40


class FileTree:
    """The files on disk, except those in ``replaced``.

    ``replaced`` maps a real, absolute path to the content of a file, the target of a symbolic link
    (a string), or None for no file.
    """

    def __init__(self, replaced: Mapping[str, bytes | str | None] | None = None) -> None:
        self.replaced = replaced or {}
        self._added_names: dict[str, set[str]] = {}
        self._resolved_paths: dict[str, str] = {}
        self._contents: dict[str, bytes] = {}
        for path in (path for path, content in self.replaced.items() if content is not None):
            while (parent := os.path.dirname(path)) != path:
                self._added_names.setdefault(parent, set()).add(os.path.basename(path))
                path = parent

    def resolve(self, path: str, links: int = 0) -> str:
        """Return the absolute path without symbolic links."""
        if path not in self._resolved_paths:
            parent, name = os.path.split(os.path.join(os.getcwd(), path).rstrip("/") or "/")
            real = os.path.normpath(f"{self.resolve(parent, links)}/{name}") if name else "/"
            real = "/" + real.lstrip("/")
            if (target := self._link_target(real)) and links < _MAX_SYMLINK_HOPS:
                real = self.resolve(os.path.join(os.path.dirname(real), target), links + 1)
            self._resolved_paths[path] = real
        return self._resolved_paths[path]

    def _link_target(self, path: str) -> str:
        if path in self.replaced or path in self._added_names:
            target = self.replaced.get(path)
            return target if isinstance(target, str) else ""
        return os.readlink(path) if os.path.islink(path) else ""

    def is_dir(self, path: str) -> bool:
        """Return whether the path is a directory, or a link to one."""
        real = self.resolve(path)
        return real in self._added_names or (real not in self.replaced and os.path.isdir(real))

    def is_file(self, path: str) -> bool:
        """Return whether the path is a regular file, or a link to one."""
        real = self.resolve(path)
        if real in self.replaced:
            return isinstance(self.replaced[real], bytes)
        return os.path.isfile(real)

    def read(self, path: str) -> bytes:
        """Return a file's content. Raises ``BadInput``."""
        if (real := self.resolve(path)) not in self.replaced:
            if real not in self._contents:
                self._contents[real] = read_bytes(Path(real if self.replaced else path))
            return self._contents[real]
        if isinstance(content := self.replaced[real], bytes):
            return content
        raise BadInput(f"{path}: cannot be read: No such file or directory")

    def names(self, folder: str) -> list[str]:
        """Return the sorted names in a directory. Raises ``OSError``."""
        real = self.resolve(folder)
        on_disk = () if real in self._added_names and not os.path.isdir(real) else os.listdir(real)
        kept = (name for name in on_disk if self.replaced.get(f"{real}/{name}", b"") is not None)
        return sorted({*kept, *self._added_names.get(real, ())})

    def walk(
        self, top: str, enter: Callable[[str], bool] = lambda folder: True
    ) -> Iterator[tuple[str, str]]:
        """Yield each file below ``top`` with "", and what cannot be read with the reason.

        Linked directories are followed last, so that each directory is read once, by its own name.
        """
        queue, visited = deque([top]), set()
        while queue:
            folder = queue.popleft()
            real = self.resolve(folder)
            if real in visited or not enter(folder):
                continue
            visited.add(real)
            try:
                names = self.names(folder)
                if names and os.path.isdir(real) and not os.access(real, os.X_OK):
                    raise PermissionError(0, "Permission denied")
            except OSError as error:
                yield folder, str(error.strerror)
                continue
            subdirectories: list[str] = []
            for name in names:
                path, is_link = os.path.join(folder, name), self._link_target(f"{real}/{name}")
                if self.is_dir(path):
                    if name not in _IGNORED_DIRECTORIES:
                        (queue if is_link else subdirectories).append(path)
                elif self.is_file(path):
                    yield path, ""
                elif (
                    is_link
                    and name[0] != "."
                    and (name.endswith(MANIFEST_SUFFIXES) or "." not in name)
                ):
                    yield path, "it is a symbolic link to no file or directory"
            queue.extendleft(reversed(subdirectories))
