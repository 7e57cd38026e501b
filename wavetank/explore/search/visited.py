"""The places that were seen: fingerprints in a table that processes share, or all of each."""

from __future__ import annotations

import fcntl
import mmap
import os
import tempfile
from array import array
from collections.abc import Sequence
from pathlib import Path
from typing import IO, Any


def scratch_file(folder: Path | None) -> IO[bytes]:
    """A file without a name: in the folder, or for None in memory where the system can."""
    if folder is None and hasattr(os, "memfd_create"):
        return os.fdopen(os.memfd_create("wavetank"), "r+b")
    return tempfile.TemporaryFile(dir=folder)


class Fingerprints:
    """Open addressing in a mapped ``file``; on a disk, the system keeps in memory what fits.

    ``is_shared``: processes that were forked add to it too. Most fingerprints are there already,
    which is seen without a lock; under the lock none is added twice, so counts are exact.
    """

    def __init__(self, file: IO[bytes], *, is_shared: bool) -> None:
        self._file = file
        self._is_shared = is_shared
        self._slots = memoryview(b"").cast("Q")

    def make_room(self, count: int) -> None:
        """For so many in all, at most half full. Nobody else may use the table meanwhile."""
        if 2 * count <= len(self._slots):
            return
        had = self._slots
        slots = 4 << count.bit_length()
        begin = os.fstat(self._file.fileno()).st_size
        if hasattr(os, "posix_fallocate"):  # a full disk is an error now, not a signal later
            os.posix_fallocate(self._file.fileno(), begin, 8 * slots)
        self._file.truncate(begin + 8 * slots)
        self.follow()
        for at in range(0, len(had), 1 << 16):
            self.put(array("Q", filter(None, had[at : at + (1 << 16)])))

    def follow(self) -> None:
        """Take up the latest table: it ends the file, and is larger than all before it together."""
        end = os.fstat(self._file.fileno()).st_size
        size = 1 << end.bit_length() - 1
        if size != self._slots.nbytes:
            self._slots = memoryview(mmap.mmap(self._file.fileno(), end))[end - size :].cast("Q")

    def put(self, fingerprints: Sequence[int]) -> list[int]:
        """Add them; the positions of those that are new."""
        slots, last, new = self._slots, len(self._slots) - 1, []
        for position, fingerprint in enumerate(fingerprints):
            at = fingerprint & last
            while (there := slots[at]) != fingerprint:
                if not there:
                    slots[at] = fingerprint
                    new.append(position)
                    break
                at = at + 1 & last
        return new

    def add(self, fingerprints: Sequence[int], places: Sequence[Any], depth: int) -> list[int]:
        """Add places that are so many steps from the start; the positions of those to expand."""
        if not self._is_shared:
            return self.put(fingerprints)
        slots, last = self._slots, len(self._slots) - 1
        perhaps = [at for at, each in enumerate(fingerprints) if slots[each & last] != each]
        fingerprints = [fingerprints[at] for at in perhaps]
        fcntl.lockf(self._file, fcntl.LOCK_EX)
        try:
            new = self.put(fingerprints)
        finally:
            fcntl.lockf(self._file, fcntl.LOCK_UN)
        return [perhaps[at] for at in new]


class Remembered:
    """In one process: the places themselves if ``exact``, each with its distance from the start.

    ``again``: a place is expanded again when a shorter way leads to it, without which a depth-first
    search that is cut off at some depth would miss what is nearer.
    """

    def __init__(self, *, exact: bool, again: bool) -> None:
        self.depths: dict[Any, int] = {}
        self._exact, self._again = exact, again

    def add(self, fingerprints: Sequence[int], places: Sequence[Any], depth: int) -> list[int]:
        """As :meth:`Fingerprints.add`."""
        new = []
        for position, key in enumerate(places if self._exact else fingerprints):
            had = self.depths.get(key)
            if had is None or (self._again and depth < had):
                self.depths[key] = depth
                new.append(position)
        return new

    def still_at(self, depth: int, fingerprints: Sequence[int], places: Sequence[Any]) -> list[int]:
        """The positions of those to which no shorter way was found."""
        keys = places if self._exact else fingerprints
        return [position for position, key in enumerate(keys) if self.depths[key] == depth]
