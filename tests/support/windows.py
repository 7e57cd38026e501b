"""Imitates Windows for the modules that handle paths: ``ntpath``, on drives that are folders.

Nothing outside those modules changes, so pytest itself still runs on the real system.
"""

import ntpath
import os
import sys
from pathlib import Path, PureWindowsPath
from types import SimpleNamespace

PACKAGES = (
    *("wavetank.manifests", "wavetank.checks.formats", "wavetank.report.patch_file"),
    *("wavetank.core.platforms", "wavetank.core.files.bundled_files"),
)


def imitate_windows(monkeypatch, drives: Path, cwd: str) -> None:
    """Give the imported modules of ``PACKAGES`` another ``os`` and ``Path``. C: is ``drives/C``."""

    def on_disk(path):
        drive, *names = PureWindowsPath(ntpath.abspath(path)).parts
        found = drives / drive[0].upper()
        for name in names:
            actual = found.iterdir() if found.is_dir() else ()
            found = next((e for e in actual if e.name.lower() == name.lower()), found / name)
        return found

    def realpath(path):
        drive, *names = on_disk(path).relative_to(drives).parts
        return ntpath.join(f"{drive}:\\", *names)

    def on_drives(function):
        return lambda path, *arguments, **options: function(on_disk(path), *arguments, **options)

    class WindowsPath(PureWindowsPath):
        exists = on_drives(Path.exists)
        is_dir = on_drives(Path.is_dir)
        is_file = on_drives(Path.is_file)
        open = on_drives(Path.open)

        def absolute(self):
            return WindowsPath(ntpath.abspath(self))

        def resolve(self):
            return WindowsPath(realpath(self))

        def read_bytes(self):
            return on_disk(self).read_bytes()

    queries = ("exists", "lexists", "isdir", "isfile", "islink")
    path = vars(ntpath) | {name: on_drives(getattr(os.path, name)) for name in queries}
    differences = {
        "name": "nt",
        "sep": "\\",
        "linesep": "\r\n",
        "path": SimpleNamespace(**path | {"realpath": realpath}),
        "getcwd": lambda: cwd,
        "listdir": on_drives(os.listdir),
        "access": on_drives(os.access),
    }
    imitation = SimpleNamespace(**vars(os) | differences)
    modules = [module for name, module in sys.modules.items() if name.startswith(PACKAGES)]
    for module in (ntpath, sys.modules["fnmatch"], *modules):
        if "os" in vars(module):
            monkeypatch.setattr(module, "os", imitation)
        if vars(module).get("Path") is Path:
            monkeypatch.setattr(module, "Path", WindowsPath)
