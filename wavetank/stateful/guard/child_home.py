"""Gives a child process a home that has all of the user's except ``.kube``."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from wavetank.core.processes.exiting import after_exit_handlers
from wavetank.stateful.guard.simulated_address import lasting_folder

KUBE_FOLDER = ".kube"

_mirrors: dict[Path, Path] = {}
"""For each home, the temporary folder that stands in for it."""


def without_kube_folder(home: Path) -> Path:
    """Return a folder with a link to each present entry of a home, except ``.kube``."""
    if home not in _mirrors:
        _mirrors[home] = lasting_folder()
        after_exit_handlers(move_new_entries_home)
    mirror = _mirrors[home]
    names = {each.name for each in home.iterdir()} - {KUBE_FOLDER}
    for entry in mirror.iterdir():
        if _is_link_into(home, entry) and entry.name not in names:
            entry.unlink(missing_ok=True)
    for name in names:
        with suppress(FileExistsError):
            (mirror / name).symlink_to(home / name)
    return mirror


def move_new_entries_home() -> None:
    """Move what children have created or replaced in place of a link to the user's home."""
    for home, mirror in _mirrors.copy().items():
        for entry in mirror.glob("*"):
            target = home / entry.name
            if entry.name == KUBE_FOLDER or _is_link_into(home, entry) or target.is_dir():
                continue
            with suppress(OSError):  # the home is read-only or gone
                entry.move(target)
                entry.symlink_to(target)


def _is_link_into(home: Path, entry: Path) -> bool:
    return entry.is_symlink() and entry.readlink().parent == home
