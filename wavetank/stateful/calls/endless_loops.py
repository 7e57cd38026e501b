"""Decides when a user's rule is taken never to finish.

A rule makes progress with each call from a new line, or with a new target such as the next node of
a roll. Only the repetitions since then count.
"""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Iterable
from itertools import takewhile
from types import FrameType

from wavetank.core.modules.frames import outer_frames, package_of
from wavetank.core.traces.source_tree import source_tree_of
from wavetank.stateful.options.rule_options import RuleOptions
from wavetank.stateful.user_code.call_sites import CallName, CallSite

MAX_REPEATS = 1000
"""Most repetitions of one call. With ``within``, only those in one simulated second count."""

MAX_REPEATS_AFTER_SECONDS = {3600: 50, 86_400: 15}
"""The lower limits after an hour, and after a day, which a growing backoff reaches first."""

MAX_DISTINCT_CALLS = 500
"""Most calls that count as progress. A loop that deletes pods has a new target each time."""

MAX_READS = 20_000
"""Most reads of ``self.state`` or of the clock between two calls, in a ``while`` loop."""

MAX_BOUNDED_READS = 500_000
"""Most such reads in any other loop, which usually computes something and ends."""

_ONLY_WAITS_TAKE_TIME = "time passes only in a wait such as time.sleep or run_for"


class LoopDetector:
    """Watches the calls that a rule with these ``options`` makes in one run."""

    def __init__(self, options: RuleOptions) -> None:
        self._options = options
        self._known: set[tuple[CallSite, tuple[str, ...]]] = set()
        self._repeats: Counter[CallSite] = Counter()
        self._progress_at = 0
        self._reads = 0

    def note_read(self, caller: FrameType, runner: FrameType | None) -> str:
        """Count a read of the state or of the clock. Return why it is one too many, or ""."""
        self._reads += 1
        frames = takewhile(lambda frame: frame is not runner, outer_frames(caller))
        is_polling = self._reads % MAX_READS == 0 and is_in_while_loop(frames)
        if is_polling or self._reads > MAX_BOUNDED_READS:
            return f"it polls without waiting; {_ONLY_WAITS_TAKE_TIME}"
        return ""

    def note_progress(self) -> None:
        """Begin to count the reads again."""
        self._reads = 0

    def note_call(self, name: CallName, site: CallSite, clock: int) -> str:
        """Count a call with targets such as ``n1``. Return why it is one too many, or ""."""
        self._reads = 0
        targets = name.targets
        is_new = (site, targets) not in self._known and len(self._known) < MAX_DISTINCT_CALLS
        if is_new:
            self._known.add((site, targets))
        if is_new or (self._options.within is not None and clock > self._progress_at):
            self._repeats.clear()
            self._progress_at = clock
        self._repeats[site] += 1
        count = self._repeats[site]
        seconds = clock - self._progress_at
        lower = (limit for after, limit in MAX_REPEATS_AFTER_SECONDS.items() if seconds > after)
        if count <= min(lower, default=MAX_REPEATS):
            return ""
        if not seconds:
            return "it repeats this call, and no time passes"
        advice = " (if it does finish later, set within)" if self._options.is_procedure else ""
        return f"it has made this call {count:,} times in {seconds:,} s{advice}"


def is_in_while_loop(frames: Iterable[FrameType]) -> bool:
    """Return whether one of these frames is in a ``while`` loop. wavetank's own loops end."""
    for frame in (each for each in frames if package_of(each) != "wavetank"):
        tree = source_tree_of(frame.f_code)
        statement = tree.statements.get(frame.f_lineno)
        if any(isinstance(each, ast.While) for each in (statement, *tree.ancestors(statement))):
            return True
    return False
