"""Why a pod cannot run on a node, as a value.

Models ``framework.Status`` of the scheduler's Filter plugins. Rules of this file: reasons are in
the words that ``kubectl describe pod`` shows.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

from attrs import frozen


@frozen
class Refusal:
    """What one plugin has against a node.

    ``reasons``: at least one. ``unresolvable``: it would not help if pods left the node, so that
    preemption is not tried there (code ``UnschedulableAndUnresolvable``). ``of_the_pod``: PreFilter
    has said it, before any node was looked at.
    """

    reasons: tuple[str, ...]
    unresolvable: bool = False
    of_the_pod: bool = False


def never(reason: str) -> Refusal:
    """A refusal that no preemption can help."""
    return Refusal((reason,), unresolvable=True)


def explain(refusals: Mapping[str, Refusal]) -> str:
    """The scheduler's sentence: how many nodes there are, and how many for each reason."""
    counts = Counter(reason for refusal in refusals.values() for reason in refusal.reasons)
    if not refusals:
        return "no nodes available to schedule pods"
    is_counted = not next(iter(refusals.values())).of_the_pod
    words = sorted(
        f"{count} {reason}" if is_counted else reason for reason, count in counts.items()
    )
    return f"0/{len(refusals)} nodes are available: {', '.join(words)}."
