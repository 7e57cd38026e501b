"""Groups findings by cause: the violated invariant and the action types in the trace.

Traces are compared in their canonical form.
"""

from __future__ import annotations

from collections.abc import Iterable

from attrs import evolve

from wavetank.core.runs.normal_form import strip_numbers
from wavetank.core.traces.trace import Trace
from wavetank.model.values import frozen


@frozen
class FindingGroup:
    """A group of similar findings.

    - ``trace``: the shortest counterexample in the group.
    - ``variant``: the name of the variant in which it was found, or "".
    - ``times``: the number of findings in the group.
    """

    trace: Trace
    variant: str = ""
    times: int = 1

    @property
    def pattern(self) -> tuple[str, ...]:
        """The action types in the trace, regardless of actor, count and order."""
        return tuple(sorted({type(action).kind() for action in self.trace.actions}))

    def is_like(self, other: FindingGroup) -> bool:
        """Return whether two findings violate the same invariant for the same cause.

        Their patterns must be equal, or their messages must match (ignoring numbers) and one
        pattern must be a subset of the other.
        """
        own_types, other_types = set(self.pattern), set(other.pattern)
        is_same_message = strip_numbers(self.trace.evidence) == strip_numbers(other.trace.evidence)
        return self.trace.invariant == other.trace.invariant and (
            own_types == other_types
            or (is_same_message and (own_types < other_types or other_types < own_types))
        )


def group_by_cause(found: Iterable[FindingGroup]) -> tuple[FindingGroup, ...]:
    """Merge similar findings into one cause each, in the order in which they were first found."""
    groups: list[FindingGroup] = []
    for cause in found:
        at = next((at for at, known in enumerate(groups) if known.is_like(cause)), None)
        if at is None:
            groups.append(cause)
        else:
            simpler = min(
                groups[at], cause, key=lambda it: (len(it.pattern), len(it.trace.actions))
            )
            groups[at] = evolve(simpler, times=groups[at].times + cause.times)
    return tuple(groups)
