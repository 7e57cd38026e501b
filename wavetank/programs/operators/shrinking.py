"""Simpler variants of an operator run."""

from __future__ import annotations

from collections.abc import Iterator

from attrs import evolve

from wavetank.core.algorithms.chunks import halvings
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.serve.fault_schedule import FAULT_TYPES, USER_CATEGORY, InjectedFault


def shrink_candidates(plan: OperatorPlan) -> Iterator[OperatorPlan]:
    """Yield simpler variants of ``plan``, with the largest reductions first."""
    faults = plan.faults
    first = tuple(each if each.sort == USER_CATEGORY else evolve(each, number=1) for each in faults)
    for length in range(1, len(plan.operations)):
        yield evolve(plan, operations=plan.operations[:length], faults=first)
        yield evolve(plan, operations=plan.operations[:length])
    for size in halvings(len(faults)):
        for start in range(0, len(faults), size):
            yield evolve(plan, faults=faults[:start] + faults[start + size :])
    for index in reversed(range(len(plan.operations))):
        remaining = plan.operations[:index] + plan.operations[index + 1 :]
        if remaining:
            yield evolve(
                plan, operations=remaining, faults=tuple(_renumber_faults(faults, index + 1))
            )
    for index, each in enumerate(faults):
        way = next(way for way in FAULT_TYPES[each.sort] if way.what == each.what)
        for seconds in way.seconds[: way.seconds.index(each.seconds)]:
            changed = evolve(each, seconds=seconds)
            yield evolve(plan, faults=(*faults[:index], changed, *faults[index + 1 :]))


def _renumber_faults(faults: tuple[InjectedFault, ...], gone: int) -> Iterator[InjectedFault]:
    """Yield the faults, renumbered after the removal of user operation number ``gone``."""
    for each in faults:
        if each.sort != USER_CATEGORY or each.number < gone:
            yield each
        elif each.number > gone:
            yield evolve(each, number=each.number - 1)
