"""Replays the injections inside a rule with other lengths, and at other places.

An edit can move the weak place, or change the time that it takes to hit it: a longer TTL only needs
a longer pause. So a script that passes is varied as the search would vary it now. First, its
injections get every combination of their present lengths. Then each one moves to every other place,
and gets its lengths there, unless that place only repeats a line of a loop. The seconds of a wait
are places, and so are the arrivals of a write.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING, Any, TypeAlias

from attrs import evolve, frozen

from wavetank.core.output.brief import with_brief
from wavetank.core.traces.places import (
    ABSENCE_EVENTS,
    DELAY_EVENTS,
    LOSS_EVENTS,
    SCHEDULE_EVENTS,
    Injection,
    Interruption,
    Place,
)
from wavetank.invariants.plurals import format_count
from wavetank.model.grouping import group_by
from wavetank.stateful.execution.concurrency.client_log import Absence, ClientLog
from wavetank.stateful.execution.last_call import log_of_last_call
from wavetank.stateful.execution.script_replay import (
    rerun_script,
    run_script_on_new_machine,
    script_replay_context,
)
from wavetank.stateful.execution.scripts import (
    MachineFailure,
    MachineScript,
    RuleInvocation,
    RuleLog,
)
from wavetank.stateful.traces.interruptions import (
    interruptions_at,
    shorter_lengths,
    with_length,
    with_quick_failures,
)

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass, ModelMachine

Plan: TypeAlias = tuple[Injection, ...]

MAX_RUNS = 2000
"""Most runs with other lengths and places. A replay that needs more is undecided."""

_TIMED_EVENTS = (*ABSENCE_EVENTS, *LOSS_EVENTS, Interruption.LAG)
"""The events of which one place can have several lengths or forms."""


@frozen
class InjectionSearch:
    """The first ``failure`` of a varied script, or else why its pass shows no repair, if so.

    - ``lost_place``: a description of a saved place that its rule no longer has.
    - ``untried``: a description of the limit that has ended the search.
    """

    failure: MachineFailure | None = None
    lost_place: str = ""
    untried: str = ""


class _Ended(Exception):
    """Ends the search with a ``result``."""

    def __init__(self, result: InjectionSearch) -> None:
        self.result = result


def replay_with_other_injections(cls: MachineClass, script: MachineScript) -> InjectionSearch:
    """Look for the failure of a script with injections that passes since its rule was edited."""
    with script_replay_context(script):
        machine = cls()
    if (failure := run_script_on_new_machine(machine, script, plays_out=True)[0]) is not None:
        return InjectionSearch(failure)
    runs = 0
    for index, call in enumerate(script.entries):
        if isinstance(call, RuleInvocation) and call.inside:
            variants = _CallVariants(machine, script, index, runs)
            try:
                variants.play_all(call.inside)
            except _Ended as ended:
                return ended.result
            runs = variants.runs
    return InjectionSearch(lost_place=_find_lost_place(machine, script, runs))


class _CallVariants:
    """Plays a script with other plans for the call at ``index``. ``runs`` counts them.

    ``machine`` has passed the script with its saved plan.
    """

    def __init__(
        self, machine: ModelMachine[Any], script: MachineScript, index: int, runs: int
    ) -> None:
        self._machine = machine
        self._script = script
        self._index = index
        self._absences: dict[Plan, list[Absence]] = {}
        self._listed: tuple[Plan, RuleLog | None] | None = None
        self.runs = runs

    def play_all(self, saved: Plan) -> None:
        """Raises ``_Ended`` at the first failure, or at the limit."""
        self._absences[saved] = _absences_of(self._machine, self._script.entries[self._index])
        self._play_lengths(saved, _TIMED_EVENTS)
        for position, injection in enumerate(saved):
            earlier = saved[:position]
            later = saved[position + 1 :]
            log = self._log_after(earlier)
            if log is None:
                continue
            repeats = _repeated_places(log.clients)
            for moved in _at_other_places(injection, log):
                plan = (*earlier, moved, *later)
                if moved.place.without_numbers() in repeats:
                    self._play(plan)
                elif moved.event in ABSENCE_EVENTS:
                    self._play_lengths(plan, (moved.event,))
                else:
                    self._play_lengths(plan, ABSENCE_EVENTS)

    def _play_lengths(self, plan: Plan, events: Collection[Interruption], first: int = 0) -> None:
        """Play each combination of lengths of these events, from the position ``first`` on."""
        if first == len(plan):
            self._play(plan)
            return
        earlier = plan[:first]
        later = plan[first + 1 :]
        self._play_lengths(plan, events, first + 1)
        if plan[first].event in events:
            for other in self._present_lengths(earlier, plan[first]):
                self._play_lengths((*earlier, other, *later), events, first + 1)

    def _present_lengths(self, earlier: Plan, saved: Injection) -> Iterator[Injection]:
        """Yield the injection with each length that the search tries after the earlier ones."""
        log = self._log_after(earlier)
        if log is None:
            return
        place = saved.place.without_numbers()
        for each in _possible_injections(log):
            if each.event is saved.event and each.place.without_numbers() == place:
                yield from self._with_shorter_lengths(earlier, each)

    def _with_shorter_lengths(self, earlier: Plan, full: Injection) -> Iterator[Injection]:
        """A second pause has the end of the first."""
        yield full
        if full.event not in ABSENCE_EVENTS or any(each.event is full.event for each in earlier):
            return
        for absence in self._play((*earlier, full)):
            if absence.event is full.event:
                yield from (with_length(full, seconds) for seconds in shorter_lengths(absence))
                if (quick := with_quick_failures(full, absence)) is not None:
                    yield from self._with_shorter_lengths(earlier, quick)

    def _log_after(self, earlier: Plan) -> RuleLog | None:
        """Return the log of the call with these injections, which lists the places after them."""
        if self._listed is None or self._listed[0] != earlier:
            script = self._script.with_injections(self._index, earlier)
            up_to_call = evolve(script, entries=script.entries[: self._index + 1])
            self._listed = earlier, log_of_last_call(self._machine, up_to_call)
        return self._listed[1]

    def _play(self, plan: Plan) -> list[Absence]:
        """Play a plan out, unless it has been played. Return the absences of the call's clients."""
        if plan in self._absences:
            return self._absences[plan]
        if self.runs == MAX_RUNS:
            limit = f"its limit of {format_count(self.runs, 'run')}"
            untried = f"the search of other lengths and places ended at {limit}, with some untried"
            raise _Ended(InjectionSearch(untried=untried))
        self.runs += 1
        script = self._script.with_injections(self._index, plan)
        instances: list[ModelMachine[Any]] = []
        failure = rerun_script(self._machine, script, on_start=instances.append, plays_out=True)
        if failure is not None:
            raise _Ended(InjectionSearch(failure))
        self._absences[plan] = _absences_of(instances[0], script.entries[self._index])
        return self._absences[plan]


def _absences_of(machine: ModelMachine[Any], call: object) -> list[Absence]:
    """Return the pauses and the cut-off in a call that a machine has made."""
    log = next((each.log for each in machine._wavetank.spans if each.entry == call), None)
    return log.clients.absences if log and log.clients else []


def _possible_injections(log: RuleLog) -> Iterator[Injection]:
    if log.place_list is not None:
        for place in log.place_list.injections():
            yield from place
        yield from log.place_list.delays()
        yield from log.place_list.late_writes()
    if log.clients is not None:
        for choice in log.clients.choices:
            yield from map(choice.turn_of, choice.others)
        for point in log.clients.points:
            yield from interruptions_at(point, log.clients)


def _at_other_places(saved: Injection, log: RuleLog) -> Iterator[Injection]:
    """Yield each injection of the saved kind. A pause or a cut-off keeps its length."""
    kinds = DELAY_EVENTS if saved.event in DELAY_EVENTS else (saved.event,)
    for each in _possible_injections(log):
        if each.event not in kinds:
            continue
        if each.event in ABSENCE_EVENTS:
            place = evolve(each.place, second=saved.place.second, pause=saved.place.pause)
            yield evolve(each, place=place)
        else:
            yield each


def _repeated_places(clients: ClientLog | None) -> set[Place]:
    """Return the places in a client's loop, but for its first two iterations and its last."""
    if clients is None:
        return set()
    lines = group_by(clients.points, lambda each: (each.place.call, each.place.when, each.stack))
    visits = (list(dict.fromkeys(each.place for each in points)) for points in lines.values())
    return {place for places in visits for place in places[2:-1]}


def _find_lost_place(machine: ModelMachine[Any], script: MachineScript, runs: int) -> str:
    """Describe an injection whose place the ``machine`` has not reached in the script, if any."""
    logs = (span.log for span in machine._wavetank.spans if span.log is not None)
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
        f"{rule} no longer has the {noun} in {injection.place.call} at which "
        f"{injection.describe_event()}; it passes at {format_count(tried, f'other {noun}')}"
        for noun in ("place", "injection point")
    )
    return with_brief(full, brief)
