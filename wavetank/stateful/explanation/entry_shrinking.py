"""Deletes the entries of a script that its failure does not need.

That takes seconds. Hypothesis instead deletes choices, and each deleted choice changes the meaning
of all later ones.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import combinations

from wavetank.core.algorithms.chunks import without_chunks
from wavetank.model.interface import Action
from wavetank.stateful.execution.scripts import RuleInvocation, ScriptEntries

ShrinkAttempt = Callable[[Iterable[Action | RuleInvocation]], ScriptEntries | None]
"""Runs entries. Returns those that were executed if they fail in the same way, and else None."""

MAX_ENTRIES_FOR_PAIRS = 12
"""The longest script from which every pair of entries is deleted in turn."""


def shrink_entries(
    entries: ScriptEntries, attempt: ShrinkAttempt, has_budget: Callable[[], bool]
) -> ScriptEntries:
    """Delete entries until no single one can be deleted, or the budget is spent.

    Whole groups go first, such as all steps of one controller, because most have no part in a
    failure. Then come ever smaller chunks (delta debugging), and last pairs that undo each other.
    """
    best = entries

    def keep_if_failing(candidate: ScriptEntries) -> bool:
        nonlocal best
        if len(candidate) >= len(best) or not has_budget():
            return False
        executed = attempt(candidate)
        if executed is None or len(executed) >= len(best):
            return False
        best = executed
        return True

    groups = dict.fromkeys(group for entry in entries for group in _groups_of(entry))
    for group in groups:
        keep_if_failing(tuple(entry for entry in best if group not in _groups_of(entry)))

    size = max(len(best) // 4, 1)
    while has_budget():
        length = len(best)
        for shorter in without_chunks(lambda: best, (size,)):
            keep_if_failing(shorter)
        needs_each_entry = size == 1 and len(best) == length
        if needs_each_entry and not any(map(keep_if_failing, _without_pairs(best))):
            break
        size = max(size // 2, 1)
    return best


def _groups_of(entry: Action | RuleInvocation) -> list[str]:
    """Return the groups of an entry: its rule, or its kind of action and its process."""
    if isinstance(entry, RuleInvocation):
        return [f"rule {entry.rule}"]
    groups = [type(entry).kind()]
    if process := getattr(entry, "process", None):
        groups.append(f"process {process}")
    return groups


def _without_pairs(entries: ScriptEntries) -> Iterator[ScriptEntries]:
    if len(entries) <= MAX_ENTRIES_FOR_PAIRS:
        for pair in combinations(range(len(entries)), 2):
            yield tuple(entry for index, entry in enumerate(entries) if index not in pair)
