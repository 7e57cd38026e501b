"""Replays the injections inside a rule with other lengths, and at other places.

An edit can move the weak place, or change the time that it takes to hit it: a longer TTL only needs
a longer pause. So a script that passes is varied as the search would vary it now. First, its
injections get every combination of their present lengths. Then each one moves to every other place,
and gets its lengths there, unless that place only repeats a line of a loop. The seconds of a wait
are places, and so are the arrivals of a write.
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
from wavetank.stateful.traces.call_variants import (
    CallVariants,
    InjectionSearch,
    Plan,
    SearchEnded,
    VariantRuns,
    possible_injections,
)

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass, ModelMachine

_TIMED_EVENTS = (*ABSENCE_EVENTS, *LOSS_EVENTS, Interruption.LAG)
"""The events of which one place can have several lengths or forms."""


def replay_with_other_injections(cls: MachineClass, script: MachineScript) -> InjectionSearch:
    """Look for the failure of a script with injections that passes since its rule was edited."""
    with script_replay_context(script):
        machine = cls()
    if (failure := run_script_on_new_machine(machine, script, plays_out=True)[0]) is not None:
        return InjectionSearch(failure)
    runs = VariantRuns(machine)
    try:
        for index, call in enumerate(script.entries):
            if isinstance(call, RuleInvocation) and call.inside:
                variants = CallVariants(runs, script, index)
                variants.note_played(call.inside, machine)
                _play_lengths_and_places(variants, call.inside)
    except SearchEnded as ended:
        return ended.result
    return InjectionSearch(lost_place=_find_lost_place(machine, script, runs.count))


def _play_lengths_and_places(variants: CallVariants, saved: Plan) -> None:
    variants.play_lengths(saved, _TIMED_EVENTS)
    for position, injection in enumerate(saved):
        moved = partial(_at_other_places, injection)
        variants.play_between(saved[:position], saved[position + 1 :], moved)


def _at_other_places(saved: Injection, log: RuleLog) -> Iterator[Injection]:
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


def _find_lost_place(machine: ModelMachine[Any], script: MachineScript, runs: int) -> str:
    """Describe an injection whose place the ``machine`` has not reached in the script, if any."""
    logs = (span.log for span in machine._wavetank.script.spans if span.log is not None)
    reached = Counter(each.place for log in logs for each in log.injected)
    has_clients = any(log.clients for _, log in machine._wavetank.calls.procedures)
    for call in (each for each in script.entries if isinstance(each, RuleInvocation)):
        for injection in call.inside:
            if has_clients and injection.event in SCHEDULE_EVENTS:
                continue  # a repair changes the calls, and every other point has been tried
            if not reached[injection.place]:
                return _describe_lost_place(call.rule, injection, runs)
            reached[injection.place] -= 1
    return ""


def _describe_lost_place(rule: str, injection: Injection, tried: int) -> str:
    full, brief = (
        f"{rule} no longer has the {noun} in {injection.place.title} at which "
        f"{injection.describe_event()}; it passes at {format_count(tried, f'other {noun}')}"
        for noun in ("place", "injection point")
    )
    return with_brief(full, brief)
