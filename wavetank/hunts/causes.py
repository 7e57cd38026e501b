"""Findings by their cause: the invariant that breaks, and what it takes in the canonical trace."""

from __future__ import annotations

from collections.abc import Iterable

from attrs import evolve, frozen

from wavetank.traces.trace import Trace


@frozen
class Cause:
    """The shortest ``trace`` of findings that are alike, and how many ``times`` one was made.

    ``variant``: the name of the variant of the world in which that was found, "" for none.
    """

    trace: Trace
    variant: str = ""
    times: int = 1

    @property
    def pattern(self) -> tuple[str, ...]:
        """The kinds of action that it takes, whoever acts, how often, and in which order."""
        return tuple(sorted({type(action).kind() for action in self.trace.actions}))


def grouped(found: Iterable[Cause]) -> tuple[Cause, ...]:
    """One for each invariant and pattern, in the order in which they were first found."""
    groups: dict[tuple[str, tuple[str, ...]], Cause] = {}
    for cause in found:
        key = (cause.trace.invariant, cause.pattern)
        known = groups.get(key)
        if known is not None:
            shorter = min(known, cause, key=lambda each: len(each.trace.actions))
            cause = evolve(shorter, times=known.times + cause.times)
        groups[key] = cause
    return tuple(groups.values())
