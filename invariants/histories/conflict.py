"""Why a recorded history is not linearizable: the few answers that cannot all be right.

Rules of this file: an answer is left out by taking the operation for one without an answer, which
may have taken effect at any later time or never. That only ever allows more, so what is left
contradicts itself whatever else happened.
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
"""Steps to see whether an answer can be left out, beside twice the verdict's; else it stays."""


def find_minimal_conflict(
    operations: Sequence[Operation], specification: Specification, *, steps: int | None = None
) -> tuple[Operation, ...]:
    """Operations whose answers contradict each other, in the order of their calls; without any of
    them the others can be explained.

    Empty when the history is linearizable, or that was not decided within ``steps``.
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
    needed = {(each.client, each.called) for each in found}  # of a coarser history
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
    """Of a history that is not linearizable the answers that cannot be left out."""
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
