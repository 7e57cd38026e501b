"""A search on disk, from which it goes on whenever and however it has ended.

The folder has the files of the trail, which only grow, and ``checkpoint``, which is replaced as a
whole: a line of JSON that says how long they were, then the numbers of the places that waited. No
world is written, so there is nothing in it that could be run.
"""

from __future__ import annotations

import fcntl
import json
import os
import zlib
from array import array
from pathlib import Path
from typing import IO, Any

from wavetank.explore.search.trail import RECORD, Trail, Waiting
from wavetank.support.errors import BadInput

NAME = "checkpoint"


class Checkpoint:
    """That in ``folder``, of the search that ``about`` describes in plain data.

    ``saved``: the figures that were saved, empty for a new search; ``waiting``: what waited then.
    ``method``: how it is searched, kept for whoever resumes. Raises ``BadInput`` for a folder that
    holds something else, or is in use.
    """

    def __init__(self, folder: Path, about: dict[str, Any]) -> None:
        self.folder, self.about = folder, json.loads(json.dumps(about))
        self.begin_again({})
        folder.mkdir(parents=True, exist_ok=True)
        if not (folder / f"{NAME}.lock").exists() and any(folder.iterdir()):
            raise self._bad("there are other files in it; expected a new or empty folder")
        self._lock = (folder / f"{NAME}.lock").open("ab")
        try:
            self._read()
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """Leave the folder to others."""
        self._lock.close()

    def begin_again(self, method: dict[str, Any]) -> None:
        """Forget what was found: the search begins anew, by this method."""
        if method:
            (self.folder / NAME).unlink(missing_ok=True)
        self.method = method
        self.saved: dict[str, Any] = {}
        self.waiting: dict[int, array[int]] = {}
        self._trails: list[tuple[int, int]] = []

    def _bad(self, why: str) -> BadInput:
        return BadInput(f"--checkpoint {self.folder}: {why}")

    def _damaged(self, name: str) -> BadInput:
        return self._bad(f"{name} is damaged; begin again in another folder")

    def _read(self) -> None:
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise self._bad("another search is using it") from None
        if not (self.folder / NAME).exists():
            return
        content = (self.folder / NAME).read_bytes()
        if len(content) <= 4 or content[-4:] != zlib.crc32(content[:-4]).to_bytes(4):
            raise self._damaged(NAME)
        line, _, rest = content[:-4].partition(b"\n")
        head, numbers = json.loads(line), array("Q", rest)
        other = [name for name, said in self.about.items() if head["about"].get(name) != said]
        if other:
            raise self._bad(
                f"it is of a search with other {' and '.join(other)}; name a new folder"
            )
        self.method, self.saved, self._trails = head["method"], head["figures"], head["trails"]
        at = 0
        for depth, count in head["waiting"]:
            self.waiting.setdefault(depth, array("Q")).extend(numbers[at : at + count])
            at += count

    def files(self, workers: int) -> int:
        """How many files the trail has with so many workers."""
        self._trails += [(0, 0)] * (workers - len(self._trails))
        return len(self._trails)

    def open(self, worker: int) -> IO[bytes]:
        """A file of the trail, as it was when the checkpoint was made."""
        path, (length, checksum) = self.folder / f"trail-{worker}", self._trails[worker]
        file = path.open("a+b")
        file.truncate(length * RECORD.size)
        if _checksum(file, 0, 0) != checksum:
            file.close()
            raise self._damaged(path.name)
        return file

    def save(self, trail: Trail, waiting: list[Waiting], figures: dict[str, Any]) -> None:
        """Replace it, once all that it speaks of is on the disk."""
        for worker, (file, length) in enumerate(zip(trail.files, trail.lengths(), strict=True)):
            os.fsync(file.fileno())
            self._trails[worker] = length, _checksum(file, *self._trails[worker])
        levels = [level for each in waiting for level in each.items()]
        head = {
            "about": self.about,
            "method": self.method,
            "figures": figures,
            "trails": self._trails,
            "waiting": [(depth, len(numbers)) for depth, numbers in levels],
        }
        numbers = b"".join(array("Q", each) for _, each in levels)
        content = json.dumps(head).encode() + b"\n" + numbers
        fresh = self.folder / f"{NAME}.new"
        with fresh.open("wb") as out:
            out.write(content + zlib.crc32(content).to_bytes(4))
            out.flush()
            os.fsync(out.fileno())
        fresh.replace(self.folder / NAME)


def _checksum(file: IO[bytes], records: int, checksum: int) -> int:
    """That of a file whose first so many records have this one."""
    at = records * RECORD.size
    while more := os.pread(file.fileno(), 1 << 20, at):
        checksum, at = zlib.crc32(more, checksum), at + len(more)
    return checksum
