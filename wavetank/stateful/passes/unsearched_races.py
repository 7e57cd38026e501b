"""Finds the races of a plain test, which plays only one of their schedules."""

from __future__ import annotations

import sys
from collections.abc import Iterator

from wavetank.stateful.calls.call_history import CallHistory
from wavetank.stateful.pass_warnings import Undecided


def describe_unsearched_races(machine: type, calls: CallHistory) -> Iterator[Undecided]:
    """Yield a cause for each procedure whose tasks have raced, and that no test searches."""
    for name, log in calls.procedures:
        if log.clients is None or not log.clients.has_race:
            continue
        owner = next((each for each in machine.__mro__ if name in vars(each)), machine)
        if not _has_test_case(owner, machine.__module__):
            yield Undecided(
                f"the clients or threads of {name} race, but a plain test tries only one schedule; "
                "take the fixture tank instead of tank_simulation, or add a TestCase for "
                f"{owner.__name__}"
            )


def _has_test_case(machine: type, module_of_test: str) -> bool:
    """Return whether a module has a ``TestCase`` of the class or a subclass, selected or not."""
    for name in {module_of_test, machine.__module__}:
        members = getattr(sys.modules.get(name), "__dict__", {}).values()
        cases = (each for each in members if issubclass(type(each), type))
        if any(getattr(each, "wavetank_machine", None) is machine for each in cases):
            return True
    subclasses: list[type] = machine.__subclasses__()
    return any(_has_test_case(each, module_of_test) for each in subclasses)
