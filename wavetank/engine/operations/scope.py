"""Says which timelines a check played, and which it did not try."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import Enum
from typing import Any

from attrs import frozen

from wavetank.invariants.plurals import abbreviate_names, format_count

NEVER_TRIED = "three operations at once, or a failure during an operation"


class Omission(Enum):
    """What was not tried, and why. ``{}`` stands for the names of the objects."""

    SWITCHED_OFF = "pairs of operations, and CronJobs over time (--no-timelines)"
    ROUTINE = "pairs of operations, since only images and version labels change"
    LIMIT = "some or all for {} (the limit was reached; raise --steps or --timeout)"
    INTERRUPTED = "some or all for {} (the check was interrupted)"
    NOT_READY = "{} (pods do not become ready)"
    NEIGHBOURS = "the quota and node capacity of {} (too many pods share them; raise --timeout)"
    RUN_TIME = "overlapping runs of {} (no run time is declared)"


@frozen
class TimelineScope:
    """The timelines of a check.

    - ``played``: their number, of which ``pairs`` had two operations.
    - ``workloads``: those for which all were played, here or on a workload of the same shape.
    - ``omitted``: what was not tried, with the kind and key of an object, or "".
    """

    played: int = 0
    pairs: int = 0
    workloads: tuple[str, ...] = ()
    omitted: tuple[tuple[Omission, str], ...] = ()

    @classmethod
    def merged(cls, parts: Sequence[TimelineScope]) -> TimelineScope:
        """Return the sum over several environments."""
        return cls(
            sum(each.played for each in parts),
            sum(each.pairs for each in parts),
            tuple(name for each in parts for name in each.workloads),
            tuple(dict.fromkeys(entry for each in parts for entry in each.omitted)),
        )

    def _names_by_omission(self) -> Iterator[tuple[Omission, list[str]]]:
        for omission in Omission:
            if names := [name for each, name in self.omitted if each is omission]:
                yield omission, list(filter(None, names))

    def _not_tried(self) -> list[str]:
        found = [e.value.format(abbreviate_names(n)) for e, n in self._names_by_omission()]
        return [*found, NEVER_TRIED] if self.played or not found else found

    def describe(self) -> str:
        """Return a statement such as ``played 9 (6 pairs) on 1 workload; not tried: ...``."""
        played = f"played {self.played:,} ({format_count(self.pairs, 'pair')} of operations)"
        if self.workloads:
            played += f" for {format_count(len(self.workloads), 'workload')}"
        if not self.played:
            played = "none played" if self.omitted else "no pair of operations adds a risk"
        return f"{played}; not tried: {'; '.join(self._not_tried())}"

    def as_json(self) -> dict[str, Any]:
        """Return the scope as JSON data, with all names."""
        return {
            "summary": self.describe(),
            "played": self.played,
            "pairs": self.pairs,
            "workloads": list(self.workloads),
            "not_tried": [
                {"reason": each.name.lower(), "objects": names}
                for each, names in self._names_by_omission()
            ],
        }
