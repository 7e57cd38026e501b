"""Ranks lanes by relevance to a counterexample: named in the evidence, then last to act.

A model can have more lanes than fit on screen, so the relevant ones are drawn first. Evidence is
free text from an invariant, so lanes and objects are found by searching it for their names. The
result affects only the layout.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from wavetank.core.scene import Fact, Lane

MAX_LANES_UNFILTERED = 6
"""Up to this many lanes are all drawn, in their own order. With more, idle lanes are omitted."""

MAX_LISTED = 6
"""Maximum length of a list shown in full. A longer one would push later lines out of view."""

LISTED_SAMPLE_SIZE = 3
"""The number of names shown from a longer list."""


class EvidenceMatcher:
    """Matches lanes and facts against the names that appear in the evidence."""

    def __init__(self, evidence: Iterable[str]) -> None:
        self._evidence = "\n".join(evidence)

    def names(self, name: str) -> bool:
        """Return whether the evidence contains the name as a whole word."""
        if not name or name not in self._evidence:  # compiling a pattern for each object is slow
            return False
        bounded = rf"(?<![\w/.-]){re.escape(name)}(?![\w/-])"
        return re.search(bounded, self._evidence) is not None

    def of_fact(self, fact: Fact) -> bool:
        """Return whether the evidence names the object that the fact describes."""
        return self.names_object(fact.about)

    def names_object(self, key: str) -> bool:
        """Return whether the evidence has an object's key, or its name alone."""
        namespace, _, name = key.rpartition("/")
        return self.names(key) or (bool(namespace) and self.names(name))

    def text_of(self, fact: Fact) -> str:
        """Return the fact's text. A long list becomes a count and a sample, relevant names
        first.
        """
        if len(fact.listed) <= MAX_LISTED:
            return fact.text
        sample = sorted(fact.listed, key=lambda name: not self.names_object(name))[
            :LISTED_SAMPLE_SIZE
        ]
        return f"{len(fact.listed):,}, among them {', '.join(sample)}"

    def of_lane(self, lane: Lane) -> bool:
        """Return whether the evidence names the lane."""
        return any(self.names(name) for name in (lane.title, *lane.names))


def order_lanes(lanes: Sequence[Lane], named: Iterable[str], acted: Sequence[str]) -> list[int]:
    """Return the indexes of the lanes in drawing order.

    - ``named``: IDs of the lanes that the evidence names.
    - ``acted``: IDs of the lanes involved in each step, in step order.
    """
    own_order = list(range(len(lanes)))
    if len(lanes) <= MAX_LANES_UNFILTERED:
        return own_order
    named = set(named)
    last_acted = {identity: number for number, identity in enumerate(acted)}

    def rank(position: int) -> tuple[bool, int, int]:
        identity = lanes[position].identity
        return identity not in named, -last_acted.get(identity, -1), position

    return sorted(own_order, key=rank)
