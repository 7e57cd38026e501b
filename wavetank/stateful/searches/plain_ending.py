"""Decides the claims of a plain test whose own code has passed.

1. A fork of its run plays on, with its faults in place, until nothing more follows from its steps.
2. Its claims about requests are judged in a second run, with the times that it has not declared.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from attrs import frozen

from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.stateful.calls.failure_kinds import is_test_failure
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.journal import Ending, Journal
from wavetank.stateful.execution.repeated_run import (
    new_execution,
    repeat_entries,
    times_of_second_run,
)
from wavetank.stateful.options.assumed_times import (
    describe_times,
    settling_seconds,
    with_times,
    without_each,
)
from wavetank.stateful.options.closing_servers import describe_closed_ports


@frozen
class LateFailure:
    """An ``error`` in an ``execution`` that continues or repeats a test, with its assumptions."""

    error: BaseException
    execution: Execution[Any]
    assumed: tuple[str, ...]


def decide_claims(execution: Execution[Any], *, explains: bool) -> LateFailure | None:
    """Return the first failure of a claim. With ``explains``, drop its needless assumptions."""
    if execution.journal is None or execution.has_failed_check or not _has_open_checks(execution):
        return None
    ending = _play_on_from_last_step(execution.journal)
    if isinstance(ending, LateFailure):
        return ending
    assumptions = times_of_second_run(execution)
    failure = _repeat_under(assumptions, execution, ending)
    if failure is None or not explains:
        return failure
    # A report explains the latest query of the claim, so the run that it shows must be the last.
    return _repeat_under(_fewest(assumptions, execution, ending), execution, ending) or failure


def _has_open_checks(execution: Execution[Any]) -> bool:
    run = execution.run
    return bool(
        execution.has_own_invariants
        or run.checker.has_user_invariants
        or run.checker.last_deadline(run.readings) > execution.plane.clock
    )


def _play_on_from_last_step(journal: Journal) -> Ending | LateFailure:
    """Return the latest ending after which the claims hold, or else the failure of the earliest.

    A final deletion thus fails nothing by removing what a claim is about, but can repair an outage.
    """
    ending, *earlier = journal.endings()
    failure = _play_on(ending)
    if failure is None and journal.ends_with_clean_up:  # it must not hide a stuck operation
        return _play_on(earlier[0]) or ending
    while failure is not None and earlier:
        ending = earlier.pop(0)
        failure = _play_on(ending)
    return failure or ending


def _play_on(ending: Ending) -> LateFailure | None:
    if (fork := ending.fork) is None:
        return None
    seconds = fork.plane.clock - fork.setup.start_plane.clock
    if (error := _error_of(fork.time.play_out)) is None:
        return None
    line = f"the test ends at {seconds} s, and the cluster then plays on with its faults in place"
    return LateFailure(error, fork, (line,))


def _repeat_under(
    assumptions: Assumptions, execution: Execution[Any], ending: Ending
) -> LateFailure | None:
    if assumptions == LUCKIEST:
        return None
    setup = execution.setup
    space = setup.assumptions
    assert space is not None
    second = new_execution(execution, with_times(execution.run.config, space, assumptions))

    def repeat() -> None:
        began = setup.start_plane.clock
        repeat_entries(second, ending.entries, began, settling_seconds(assumptions))
        if ending.fork is not None:
            second.time.play_out()

    if (error := _error_of(repeat)) is None:
        return None
    assumed = list(describe_times(assumptions))
    if assumptions.closes_ports:
        assumed.append(describe_closed_ports(second.run.state, space))
    return LateFailure(error, second, tuple(assumed))


def _fewest(assumptions: Assumptions, execution: Execution[Any], ending: Ending) -> Assumptions:
    """Return only the assumptions that a failure needs."""
    for fewer in without_each(assumptions):
        if _repeat_under(fewer, execution, ending):
            return _fewest(fewer, execution, ending)
    return assumptions


def _error_of(play: Callable[[], None]) -> BaseException | None:
    try:
        play()
    except BaseException as error:
        if not is_test_failure(error):
            raise
        return error
    return None
