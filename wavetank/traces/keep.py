"""Saves what a hunt has found; where that cannot be written, says so and loses nothing else."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

from attrs import frozen

from wavetank.support.errors import BadInput
from wavetank.traces.trace import Trace
from wavetank.traces.trace_file import save_trace


@frozen
class Kept:
    """What has become of some counterexamples.

    ``paths``: the file of each trace, in order; None where it could not be written.
    ``complaint``: why not, in words; empty when all were saved or nothing was to be.
    """

    paths: tuple[Path | None, ...]
    complaint: str = ""

    @property
    def saved(self) -> tuple[Path, ...]:
        """Those that were written."""
        return tuple(path for path in self.paths if path is not None)


def keep(traces: Sequence[Trace], folder: Path | None) -> Kept:
    """Save each trace in ``folder``; None saves nothing."""
    if folder is None:
        return Kept((None,) * len(traces))
    paths: list[Path | None] = []
    complaint = ""
    for trace in traces:
        try:
            paths.append(save_trace(trace, folder))
        except BadInput as error:
            paths.append(None)
            complaint = f"not saved: {error}"
    return Kept(tuple(paths), complaint)


class Meanwhile:
    """What is saved in ``folder`` while a hunt goes on, lest it be killed."""

    def __init__(self, folder: Path | None) -> None:
        self._folder = folder
        self._made: set[Path] = set()

    def save(self, trace: Trace) -> None:
        """One more; a file that was there already is not ours."""
        if self._folder is not None:
            before = set(self._folder.glob("*.json"))
            self._made |= set(keep((trace,), self._folder).saved) - before

    def give_way_to(self, traces: Sequence[Trace]) -> None:
        """These are what the hunt tells in the end: once they are saved, our others go."""
        kept = keep(traces, self._folder)
        for path in () if kept.complaint else self._made - set(kept.saved):
            path.unlink(missing_ok=True)


def why_not_writable(folder: Path) -> str | None:
    """Why no trace could be saved in ``folder`` (which need not exist yet); None: it could.

    Looks and writes nothing.
    """
    there = folder
    while not os.path.lexists(there) and there != there.parent:
        there = there.parent
    if not there.is_dir():
        return f"{folder}: cannot be a folder of traces: {there} is a file"
    if not os.access(there, os.W_OK | os.X_OK):
        return f"{folder}: cannot be written: {there} is read-only here"
    return None
