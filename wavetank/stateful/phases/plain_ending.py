"""Decides the claims of a plain test whose own code has passed.

1. A fork of its run plays on, with its faults in place, until nothing more follows from its steps.
2. Its claims about requests are judged in a second run, with the times that it has not declared.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from attrs import frozen

from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.invariant import is_user_declared
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.stateful.claims.request_claims import is_request_claim
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.journal import Ending
from wavetank.stateful.execution.repeated_run import new_execution, repeat_entries
from wavetank.stateful.execution.scripts import is_test_failure
from wavetank.stateful.options.assumed_times import (
    assumed_times,
    describe_times,
    with_times,
    without_each,
)
from wavetank.stateful.options.closing_servers import describe_closed_ports


@frozen
class LateFailure:
    """An ``error`` in an ``execution`` that continues or repeats a test, and what it ``assumed``."""

    error: BaseException
    execution: Execution[Any]
    assumed: tuple[str, ...]


def decide_claims(execution: Execution[Any], *, explains: bool) -> LateFailure | None:
    """Return the first failure. With ``explains``, it has only the assumptions that it needs."""
    has_expected_failure = execution.own_invariants.has_failed or execution.run.findings
    if execution.journal is None or has_expected_failure or not _has_open_checks(execution):
        return None
    ending = execution.journal.ending()
    if (fork := ending.fork) is not None:
        steps = len(fork.run.actions)
        if error := _error_of(fork.time.play_out):
            line = f"nothing is healed or changed after step {steps}, where the test has ended"
            return LateFailure(error, fork, (line,))
    assumptions = times_of_second_run(execution)
    if (failure := _repeat_under(assumptions, execution, ending)) is None:
        return None
    return _with_fewest(assumptions, failure, execution, ending) if explains else failure


def times_of_second_run(execution: Execution[Any]) -> Assumptions:
    """Return what a test's second run assumes; ``LUCKIEST`` if it needs none."""
    space = execution.setup.assumptions
    claims = execution.own_invariants
    has_request_claim = any(is_request_claim(each.function) for each in claims.invariants)
    if space is None or claims.has_failed or not has_request_claim:
        return LUCKIEST
    return assumed_times(space)


def _has_open_checks(execution: Execution[Any]) -> bool:
    run = execution.run
    return bool(
        execution.own_invariants.invariants
        or any(map(is_user_declared, run.checker.invariants))
        or run.checker.last_deadline(run.readings) > execution.plane.clock
    )


def _repeat_under(
    assumptions: Assumptions, execution: Execution[Any], ending: Ending
) -> LateFailure | None:
    if assumptions == LUCKIEST:
        return None
    space = execution.setup.assumptions
    assert space is not None
    second = new_execution(execution, with_times(execution.run.config, space, assumptions))

    def repeat() -> None:
        repeat_entries(second, ending.entries, control_plane_of(execution.setup.start.state).clock)
        if ending.fork is not None:
            second.time.play_out()

    if (error := _error_of(repeat)) is None:
        return None
    assumed = list(describe_times(assumptions))
    if assumptions.closes_ports:
        assumed.append(describe_closed_ports(second.run.state, space))
    return LateFailure(error, second, tuple(assumed))


def _with_fewest(
    assumptions: Assumptions, failure: LateFailure, execution: Execution[Any], ending: Ending
) -> LateFailure:
    for fewer in without_each(assumptions):
        if simpler := _repeat_under(fewer, execution, ending):
            return _with_fewest(fewer, simpler, execution, ending)
    return failure


def _error_of(play: Callable[[], None]) -> BaseException | None:
    try:
        play()
    except BaseException as error:
        if not is_test_failure(error):
            raise
        return error
    return None
