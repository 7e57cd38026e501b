"""Replays a trace that holds with kinds of injection that it has not saved.

An edit can change what it takes to hit a bug. After a new sleep, only a pause lets the clients
overlap as a switch did. After a new wait, a fault must strike inside a rule, and not after it.

These runs are further from the saved one than those of ``other_injections.py``. So only a
failure of the trace's own check counts, as on other targets.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from functools import partial
from typing import TYPE_CHECKING, Any

from attrs import evolve

from wavetank.core.models import model_named
from wavetank.core.runs.fair_loops import is_fault
from wavetank.core.traces.places import ABSENCE_EVENTS, SCHEDULE_EVENTS, Injection, Interruption
from wavetank.core.traces.trace import Trace
from wavetank.model.interface import Action, Model
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.execution.script_replay import new_machine_from
from wavetank.stateful.execution.scripts import MachineScript, RuleInvocation
from wavetank.stateful.options.definitions import definitions_of
from wavetank.stateful.traces.varied_calls import (
    InjectionList,
    InjectionSearch,
    ScriptRuns,
    SearchEnded,
    VariedCall,
    possible_injections,
)

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass


def replay_with_other_kinds(
    cls: MachineClass, trace: Trace, script: MachineScript
) -> InjectionSearch:
    """Look for a failure of the trace's check with other interruptions, or a fault elsewhere."""
    rules = definitions_of(cls).rule_options
    if not _calls_of(rules, script):
        return InjectionSearch()
    procedures = [name for name, options in rules.items() if options.is_procedure]
    template = new_machine_from(cls, script)
    template._wavetank.clean_up()
    runs = ScriptRuns(template, trace.invariant)
    try:
        for index, call in _calls_of(procedures, script).items():
            _play_other_interruptions(VariedCall(runs, script, index), call.inside)
        for fault, rest, origin in _without_each_fault(model_named(trace.model), script):
            for index, call in _calls_of(rules, rest).items():
                if index != origin:
                    at_each_point = partial(_injections_of, (fault,))
                    VariedCall(runs, rest, index).play_between(call.inside, (), at_each_point)
    except SearchEnded as ended:
        return ended.result
    return InjectionSearch()


def _calls_of(rules: Collection[str], script: MachineScript) -> dict[int, RuleInvocation]:
    """Return the calls of these rules, by their index in the script."""
    return {
        index: entry
        for index, entry in enumerate(script.entries)
        if isinstance(entry, RuleInvocation) and entry.rule in rules
    }


def _play_other_interruptions(varied: VariedCall, saved: InjectionList) -> None:
    """Replace all interruptions of the clients by a single one, and then each by another kind."""
    kept = tuple(each for each in saved if each.event not in SCHEDULE_EVENTS)
    if kept != saved:
        varied.play(kept)
    gaps = [(kept[:position], kept[position:]) for position in range(len(kept) + 1)]
    for position, injection in enumerate(saved):
        if injection.event in SCHEDULE_EVENTS:
            gaps.append((saved[:position], saved[position + 1 :]))
    for earlier, later in dict.fromkeys(gaps):
        kinds = [each for each in SCHEDULE_EVENTS if _is_new_kind(each, earlier, later, saved)]
        varied.play_between(earlier, later, partial(_injections_of, kinds))


def _is_new_kind(
    kind: Interruption, earlier: InjectionList, later: InjectionList, saved: InjectionList
) -> bool:
    """Return whether a kind fits between the injections, and is not what was saved there.

    ``other_injections.py`` has tried the saved kind. A run has one pause and one cut-off, and the
    log after the ``earlier`` injections lists no second one.
    """
    if kind in ABSENCE_EVENTS and kind in _events(later):
        return False
    return [*_events(earlier), kind, *_events(later)] != _events(saved)


def _events(injections: InjectionList) -> list[Action | Interruption]:
    return [each.event for each in injections]


def _injections_of(events: Collection[Action | Interruption], log: RuleLog) -> Iterator[Injection]:
    return (each for each in possible_injections(log) if each.event in events)


def _without_each_fault(
    model: Model[Any], script: MachineScript
) -> Iterator[tuple[Action, MachineScript, int | None]]:
    """Yield each fault of the search, the script without it, and the index of its call, if any."""
    for index, entry in enumerate(script.entries):
        if isinstance(entry, RuleInvocation):
            for position, event in enumerate(_events(entry.inside)):
                if isinstance(event, Action) and is_fault(model, event):
                    others = (*entry.inside[:position], *entry.inside[position + 1 :])
                    yield event, script.with_injections(index, others), index
        elif is_fault(model, entry):
            entries = (*script.entries[:index], *script.entries[index + 1 :])
            yield entry, evolve(script, entries=entries), None
