"""Filter results: the reasons that a pod cannot run on a node.

Models ``framework.Status`` of the scheduler's Filter plugins. Reasons use the wording that
``kubectl describe pod`` shows.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

from wavetank.model.values import frozen


@frozen
class Refusal:
    """One plugin's rejection of a node.

    - ``reasons``: one or more messages.
    - ``unresolvable``: removing pods would not help, so preemption skips the node (code
      ``UnschedulableAndUnresolvable``).
    - ``of_the_pod``: the rejection came from PreFilter, before any node was evaluated.
    """

    reasons: tuple[str, ...]
    unresolvable: bool = False
    of_the_pod: bool = False


def unresolvable_rejection(reason: str) -> Refusal:
    """Return a rejection that preemption cannot resolve."""
    return Refusal((reason,), unresolvable=True)


def format_fit_error(refusals: Mapping[str, Refusal]) -> str:
    """Format the scheduler's "0/N nodes are available" message, with a node count per reason."""
    counts = Counter(reason for refusal in refusals.values() for reason in refusal.reasons)
    if not refusals:
        return "no nodes available to schedule pods"
    shows_counts = not next(iter(refusals.values())).of_the_pod
    parts = sorted(
        f"{count} {reason}" if shows_counts else reason for reason, count in counts.items()
    )
    return f"0/{len(refusals)} nodes are available: {', '.join(parts)}."
