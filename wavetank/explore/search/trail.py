"""How each place was come to: its fingerprint and the number of the one before it, 16 bytes.

Each worker appends to a file of its own, and all can read all of them. The *number* of a place is
that of the file and of its record there; the first place has 0.
"""

from __future__ import annotations

import os
from array import array
from collections.abc import Iterator, Mapping, Sequence
from struct import Struct
from typing import IO, Any

from wavetank.explore.space import Broken, DoesNotApply, Space
from wavetank.model.world import Action

RECORD = Struct("QQ")
RECORD_BITS = 40

Waiting = Mapping[int, Sequence[int]]
"""The numbers of places, by how many steps lead to them on the trail."""


class Trail:
    """The records in these ``files``, by worker."""

    def __init__(self, files: Sequence[IO[bytes]]) -> None:
        self.files = files

    def lengths(self) -> list[int]:
        """Records in each file."""
        return [os.fstat(file.fileno()).st_size // RECORD.size for file in self.files]

    def append(self, worker: int, fingerprints: list[int], parents: list[int]) -> range:
        """Write records; their numbers."""
        file = self.files[worker]
        first = (worker << RECORD_BITS) + file.seek(0, os.SEEK_END) // RECORD.size
        records = parents * 2
        records[::2], records[1::2] = fingerprints, parents
        file.write(array("Q", records))
        file.flush()
        return range(first, first + len(parents))

    def _record(self, number: int) -> tuple[int, ...]:
        worker, at = divmod(number, 1 << RECORD_BITS)
        return RECORD.unpack(os.pread(self.files[worker].fileno(), RECORD.size, at * RECORD.size))

    def fingerprints(self) -> Iterator[Sequence[int]]:
        """All of them, some at a time."""
        for file in self.files:
            file.seek(0)
            while records := file.read(RECORD.size << 16):
                yield array("Q", records)[::2]

    def places(self, space: Space, waiting: Waiting) -> Iterator[tuple[int, list[Any]]]:
        """The places of these numbers by depth, made again with all that are on the way to them."""
        levels: list[dict[int, tuple[int, ...]]] = [{}]
        for depth in range(max(waiting), 0, -1):
            needed = {*waiting.get(depth, ()), *(parent for _, parent in levels[-1].values())}
            levels.append({number: self._record(number) for number in needed})
        made = {0: space.first()}
        for depth in range(len(levels)):
            if depth in waiting:
                yield depth, [made[number] for number in waiting[depth]]
            records = levels.pop()
            parents = [made[number] for number in sorted({of for _, of in records.values()})]
            wanted = {fingerprint: number for number, (fingerprint, _) in records.items()}
            made = {}
            for at in range(0, len(parents), space.batch):
                after = [p for each in space.after(parents[at : at + space.batch]) for p in each]
                found = zip(space.fingerprints(after), after, strict=True)
                made.update({wanted[each]: place for each, place in found if each in wanted})
            if len(made) < len(records):
                raise _lost()

    def way(self, space: Space, number: int) -> tuple[Action, ...]:
        """The actions that lead to the place of this number, and on to what breaks after it."""
        fingerprints, actions = [], []
        while number:
            fingerprint, number = self._record(number)
            fingerprints.append(fingerprint)
        place = space.first()
        for fingerprint in reversed(fingerprints):
            for action, then in space.steps(place):
                if space.fingerprints([then]) == [fingerprint]:
                    actions.append(action)
                    place = then
                    break
            else:
                raise _lost()
        last = breaking(space, place)
        if last is None:
            raise _lost()
        return (*actions, *last)


def breaking(space: Space, place: Any) -> tuple[Action, ...] | None:
    """What is to be done in a place for something to break; None if all holds one step on."""
    try:
        for action, then in space.steps(place):
            try:
                space.ask([then])
            except Broken as broken:
                return (action, *broken.actions)
    except Broken as broken:
        return broken.actions
    return None


def _lost() -> DoesNotApply:
    return DoesNotApply("symmetry", "a way that was found cannot be gone again")
