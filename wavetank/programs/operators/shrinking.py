"""Simpler variants of an operator run, and the symptoms by which two violations are told apart."""

from __future__ import annotations

import re
from collections.abc import Iterator

from attrs import evolve

from wavetank.programs.operators.interface import OperatorRun
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.serve.fault_schedule import FAULT_TYPES, USER_CATEGORY, InjectedFault

_NAMES_AND_NUMBERS = re.compile(
    r"(?<=[a-z] )[\w.*-]+/[\w.*-]+|\d+|\bonce\b|\btimes\b|(?<= is )[\[{].*"
)
_SOURCE_LOCATION_SUFFIX = re.compile(r"\(\S+:\d+\)$")


def normalized_evidence(outcome: OperatorRun, invariant: str) -> set[str]:
    """Return the evidence of a violation without object names and numbers.

    If the operator does not converge, the cause is usually the exception that it keeps raising.
    """
    lines = outcome.cluster.evidence(invariant)
    if invariant == "operator_eventually_stops_writing" and outcome.cluster.errors:
        error = outcome.cluster.errors[-1]
        return {
            (
                f"{invariant}: {error.partition(':')[0]} "
                f"{' '.join(_SOURCE_LOCATION_SUFFIX.findall(error))}"
            )
        }
    return {f"{invariant}: {' '.join(_NAMES_AND_NUMBERS.sub('', line).split())}" for line in lines}


def shrink_candidates(plan: OperatorPlan) -> Iterator[OperatorPlan]:
    """Yield simpler variants of ``plan``, with the largest reductions first."""
    faults = plan.faults
    first = tuple(each if each.sort == USER_CATEGORY else evolve(each, number=1) for each in faults)
    for length in range(1, len(plan.operations)):
        yield evolve(plan, operations=plan.operations[:length], faults=first)
        yield evolve(plan, operations=plan.operations[:length])
    size = len(faults)
    while size:
        for start in range(0, len(faults), size):
            yield evolve(plan, faults=faults[:start] + faults[start + size :])
        size //= 2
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
