"""Findings by their cause: the invariant that breaks, and what it takes in the canonical trace."""

from __future__ import annotations

from collections.abc import Iterable

from attrs import evolve, frozen

from wavetank.runs.normal_form import unnumbered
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

    def is_like(self, other: Cause) -> bool:
        """With the same pattern; or the same is said of both, and one only takes further kinds."""
        ours, theirs = set(self.pattern), set(other.pattern)
        is_same = unnumbered(self.trace.evidence) == unnumbered(other.trace.evidence)
        return self.trace.invariant == other.trace.invariant and (
            ours == theirs or (is_same and (ours < theirs or theirs < ours))
        )


def grouped(found: Iterable[Cause]) -> tuple[Cause, ...]:
    """One for all that are alike, in the order in which they were first found."""
    groups: list[Cause] = []
    for cause in found:
        at = next((at for at, known in enumerate(groups) if known.is_like(cause)), None)
        if at is None:
            groups.append(cause)
        else:
            plainer = min(
                groups[at], cause, key=lambda it: (len(it.pattern), len(it.trace.actions))
            )
            groups[at] = evolve(plainer, times=groups[at].times + cause.times)
    return tuple(groups)
