"""The short summary of a pass of an application's test."""

from __future__ import annotations

from collections.abc import Iterator

from attrs import define, field


@define
class SearchScope:
    """Phrases on what was covered completely, sampled, not tried and assumed.

    ``is_cut_short`` says that a higher step limit would cover more.
    """

    complete: list[str] = field(factory=list)
    sampled: list[str] = field(factory=list)
    not_tried: list[str] = field(factory=list)
    assumed: list[str] = field(factory=list)
    is_cut_short: bool = False

    def describe(self, sampled: list[str], not_tried: list[str]) -> Iterator[str]:
        """Yield a line for each part, with these further phrases."""
        more = ["a higher max_examples tries more"] if self.is_cut_short else []
        parts = {
            "complete": self.complete,
            "sampled": [*self.sampled, *sampled, *more],
            "not tried": [*self.not_tried, *not_tried],
            "assumed": self.assumed,
        }
        return (f"{title}: {'; '.join(phrases)}" for title, phrases in parts.items() if phrases)
