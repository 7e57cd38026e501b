"""Minimises a non-linearizable history to the few responses that contradict each other.

A response is dropped by treating its operation as pending, so that it may take effect at any later
time or never. This only allows more behaviours, so the remaining responses conflict regardless of
the rest of the history.
"""

from __future__ import annotations

from collections.abc import Sequence

from wavetank.invariants.histories.offline import (
    Operation,
    Specification,
    check_linearizability,
    find_first_violation,
    history_until,
)
from wavetank.model.evolve import evolve

BASE_STEPS_PER_CHECK = 20_000
"""Step limit for checking whether a response can be dropped, in addition to twice the steps of the
original check. The response is kept if the limit is reached.
"""


def find_minimal_conflict(
    operations: Sequence[Operation], specification: Specification, *, steps: int | None = None
) -> tuple[Operation, ...]:
    """Return a minimal set of operations with conflicting responses, in order of invocation.

    The result is empty if the history is linearizable, or undecided within ``steps``.
    """
    verdict = check_linearizability(operations, specification, steps=steps)
    if verdict.linearizable is not False:
        return ()
    steps = BASE_STEPS_PER_CHECK + 2 * verdict.steps
    history = list(verdict.refuted)
    wrong = find_first_violation(history, specification, steps=steps)
    until = max(each.returned or 0 for each in ([wrong] if wrong else history))
    found = _minimize_responses(list(history_until(history, until)), specification, steps)
    if set(history) <= set(operations):
        return found
    needed = {(each.client, each.called) for each in found}  # from a coarsened history
    part = history_until((each for each in operations if each.key == verdict.key), until)
    history = [
        each if (each.client, each.called) in needed else _without_response(each) for each in part
    ]
    return _minimize_responses(history, specification, steps)


def _without_response(operation: Operation) -> Operation:
    return evolve(operation, returned=None, result=None)


def _minimize_responses(
    history: list[Operation], specification: Specification, steps: int
) -> tuple[Operation, ...]:
    """Return the operations whose responses are needed for the history to be non-linearizable."""
    answered = [number for number, each in enumerate(history) if each.returned is not None]
    size = max(1, len(answered) // 2)
    while True:
        kept: list[int] = []
        for first in range(0, len(answered), size):
            chunk = answered[first : first + size]
            fewer = list(history)
            for number in chunk:
                fewer[number] = _without_response(history[number])
            if check_linearizability(fewer, specification, steps=steps).linearizable is False:
                history = fewer
            else:
                kept += chunk
        if size == 1 and len(kept) == len(answered):
            return tuple(history[number] for number in kept)
        answered, size = kept, max(1, size // 2)
