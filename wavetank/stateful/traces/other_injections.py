"""Replays the injections inside a rule with other lengths, and at other injection points.

An edit can move a bug to another injection point, or change the time that it takes to hit the bug:
a longer TTL only needs a longer pause. So a script that passes is varied as the search would now:

1. The injections get every combination of the lengths that the search now tries.
2. Each injection moves to every other injection point. It gets its lengths there, unless that
   point only repeats a line of a loop. Each second of a wait, and each moment at which a late write
   can take effect, is an injection point too.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, Any

from attrs import evolve

from wavetank.core.output.brief import with_brief
from wavetank.core.traces.places import (
    ABSENCE_EVENTS,
    DELAY_EVENTS,
    LOSS_EVENTS,
    SCHEDULE_EVENTS,
    Injection,
    Interruption,
)
from wavetank.invariants.plurals import format_count
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.execution.script_replay import (
    run_script_on_new_machine,
    script_replay_context,
)
from wavetank.stateful.execution.scripts import MachineScript, RuleInvocation
from wavetank.stateful.traces.varied_calls import (
    InjectionList,
    InjectionSearch,
    ScriptRuns,
    SearchEnded,
    VariedCall,
    possible_injections,
)

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass, ModelMachine

_TIMED_EVENTS = (*ABSENCE_EVENTS, *LOSS_EVENTS, Interruption.LAG)
"""The events that can have several lengths or forms at one injection point."""


def replay_with_other_injections(cls: MachineClass, script: MachineScript) -> InjectionSearch:
    """Look for the failure of a script with injections that passes since its rule was edited."""
    with script_replay_context(script):
        machine = cls()
    if (failure := run_script_on_new_machine(machine, script, plays_out=True)[0]) is not None:
        return InjectionSearch(failure)
    runs = ScriptRuns(machine)
    try:
        for index, call in enumerate(script.entries):
            if isinstance(call, RuleInvocation) and call.inside:
                varied = VariedCall(runs, script, index)
                varied.note_played(call.inside, machine)
                _play_lengths_and_points(varied, call.inside)
    except SearchEnded as ended:
        return ended.result
    return InjectionSearch(lost_point=_find_lost_point(machine, script, runs.count))


def _play_lengths_and_points(varied: VariedCall, saved: InjectionList) -> None:
    varied.play_lengths(saved, _TIMED_EVENTS)
    for position, injection in enumerate(saved):
        moved = partial(_at_other_points, injection)
        varied.play_between(saved[:position], saved[position + 1 :], moved)


def _at_other_points(saved: Injection, log: RuleLog) -> Iterator[Injection]:
    """Yield each injection of the saved kind. A pause or a cut-off keeps its length."""
    kinds = DELAY_EVENTS if saved.event in DELAY_EVENTS else (saved.event,)
    for each in possible_injections(log):
        if each.event not in kinds:
            continue
        if each.event in ABSENCE_EVENTS:
            place = evolve(each.place, second=saved.place.second, pause=saved.place.pause)
            yield evolve(each, place=place)
        else:
            yield each


def _find_lost_point(machine: ModelMachine[Any], script: MachineScript, runs: int) -> str:
    """Describe a saved injection whose point the ``machine`` has not reached, if there is one."""
    execution = machine._wavetank
    reached = Counter(each.place for log in execution.script.logs for each in log.injected)
    has_clients = any(log.clients for _, log in execution.calls.procedures)
    for call in (each for each in script.entries if isinstance(each, RuleInvocation)):
        for injection in call.inside:
            if has_clients and injection.event in SCHEDULE_EVENTS:
                continue  # a repair changes the calls, and every other point has been tried
            if not reached[injection.place]:
                return _describe_lost_point(call.rule, injection, runs)
            reached[injection.place] -= 1
    return ""


def _describe_lost_point(rule: str, injection: Injection, tried: int) -> str:
    full, brief = (
        f"{rule} no longer has the {noun} in {injection.place.title} at which "
        f"{injection.describe_event()}; it passes at {format_count(tried, f'other {noun}')}"
        for noun in ("place", "injection point")
    )
    return with_brief(full, brief)
