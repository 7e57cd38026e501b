"""A method that the search loop of hunts had in release 30674355."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from wavetank.search.causes import Cause
from wavetank.search.hunts.loop import SearchLoop


def add_known(loop: SearchLoop, causes: Iterable[Cause]) -> None:
    """Skip these causes from now on. They do not count towards ``max_findings``."""
    loop._times_saved |= Counter(dict.fromkeys(causes, loop.samples))
