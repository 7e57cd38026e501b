"""Plays a saved script with other injections in one of its calls, up to a limit of runs."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from typing import TYPE_CHECKING, Any

from attrs import evolve, frozen

from wavetank.core.traces.places import ABSENCE_EVENTS, Injection, Interruption, Place
from wavetank.invariants.plurals import format_count
from wavetank.model.grouping import group_by
from wavetank.stateful.calls.concurrency.client_log import Absence, ClientLog
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.execution.last_call import log_of_last_call
from wavetank.stateful.execution.script_replay import rerun_script
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript
from wavetank.stateful.traces.interruptions import (
    interruptions_at,
    shorter_lengths,
    with_length,
    with_quick_failures,
)

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

type InjectionList = tuple[Injection, ...]

MAX_RUNS = 2000
"""The most runs in one search for other injections. A replay that needs more is undecided."""


@frozen
class InjectionSearch:
    """The first ``failure`` with other injections, or else why a pass may not prove a repair.

    - ``lost_point``: a description of a saved injection point that its rule no longer has.
    - ``untried``: a description of the limit that has ended the search.
    """

    failure: MachineFailure | None = None
    lost_point: str = ""
    untried: str = ""


class SearchEnded(Exception):
    """Ends the search with a ``result``."""

    def __init__(self, result: InjectionSearch) -> None:
        self.result = result


class ScriptRuns:
    """Plays scripts out on new instances like ``machine``. ``count`` is the number of those runs.

    With a ``check``, only a failure of that invariant or rule ends the search.
    """

    def __init__(self, machine: ModelMachine[Any], check: str | None = None) -> None:
        self.machine = machine
        self.count = 0
        self._check = check

    def play(self, script: MachineScript) -> ModelMachine[Any]:
        """Return the instance that has run. Raises ``SearchEnded`` at a failure, or the limit."""
        if self.count == MAX_RUNS:
            limit = f"its limit of {format_count(self.count, 'run')}"
            untried = f"the search of other lengths and places ended at {limit}, with some untried"
            raise SearchEnded(InjectionSearch(untried=untried))
        self.count += 1
        instances: list[ModelMachine[Any]] = []
        failure = rerun_script(self.machine, script, on_start=instances.append, plays_out=True)
        if failure is not None and self._check in (None, failure.name):
            raise SearchEnded(InjectionSearch(failure))
        return instances[0]


class VariedCall:
    """Plays a script with other injections in the call at ``index``, each list of them once."""

    def __init__(self, runs: ScriptRuns, script: MachineScript, index: int) -> None:
        self._runs = runs
        self._script = script
        self._index = index
        self._absences: dict[InjectionList, list[Absence]] = {}
        self._unnoticed: dict[InjectionList, InjectionList] = {}
        """The lists with a cut-off whose end went unnoticed, by the list without its length."""
        self._listed: tuple[InjectionList, RuleLog | None] | None = None

    def note_played(self, injections: InjectionList, machine: ModelMachine[Any]) -> None:
        """Record the pauses and the cut-off in a machine's run with these injections."""
        call = self._script.with_injections(self._index, injections).entries[self._index]
        log = machine._wavetank.script.log_of(call)
        absences = self._absences[injections] = log.clients.absences if log and log.clients else []
        cut_offs = [each for each in absences if each.event is Interruption.CUT_OFF]
        if cut_offs and not cut_offs[0].is_end_noticed:
            self._unnoticed[_without_cut_off_length(injections)] = injections

    def play(self, injections: InjectionList) -> list[Absence]:
        """Play the script out, unless its run is known. Return the absences of the call's clients.

        A cut-off whose end its client has not noticed stands for the longer ones. It does not stand
        for a shorter one, which also leaves the procedure less of its ``within``.
        """
        if injections in self._absences:
            return self._absences[injections]
        similar = self._unnoticed.get(_without_cut_off_length(injections))
        if similar is not None and _cut_off_length(similar) <= _cut_off_length(injections):
            return self._absences[similar]
        script = self._script.with_injections(self._index, injections)
        self.note_played(injections, self._runs.play(script))
        return self._absences[injections]

    def play_between(
        self,
        earlier: InjectionList,
        later: InjectionList,
        choose: Callable[[RuleLog], Iterable[Injection]],
    ) -> None:
        """Play each injection that ``choose`` takes from the log after the ``earlier`` ones.

        Pauses and cut-offs get their lengths, unless the point only repeats a line of a loop.
        Such points come last, so that a long loop does not use up the limit before other lines.
        """
        log = self.log_after(earlier)
        if log is None:
            return
        repeats = _repeated_points(log.clients)
        ordered = sorted(choose(log), key=lambda each: each.place.without_numbers() in repeats)
        for injection in ordered:
            injections = (*earlier, injection, *later)
            if injection.place.without_numbers() in repeats:
                self.play(injections)
            elif injection.event in ABSENCE_EVENTS:
                self.play_lengths(injections, (injection.event,))
            else:
                self.play_lengths(injections, ABSENCE_EVENTS)

    def play_lengths(
        self, injections: InjectionList, events: Collection[Interruption], first: int = 0
    ) -> None:
        """Play each combination of lengths of these events, from the position ``first`` on."""
        if first == len(injections):
            self.play(injections)
            return
        earlier = injections[:first]
        later = injections[first + 1 :]
        self.play_lengths(injections, events, first + 1)
        if injections[first].event in events:
            for other in self._present_lengths(earlier, injections[first]):
                self.play_lengths((*earlier, other, *later), events, first + 1)

    def _present_lengths(self, earlier: InjectionList, saved: Injection) -> Iterator[Injection]:
        """Yield the injection with each length that the search tries after the earlier ones."""
        log = self.log_after(earlier)
        if log is None:
            return
        place = saved.place.without_numbers()
        for each in possible_injections(log):
            if each.event is saved.event and each.place.without_numbers() == place:
                yield from self._with_shorter_lengths(earlier, each)

    def _with_shorter_lengths(self, earlier: InjectionList, full: Injection) -> Iterator[Injection]:
        """Yield an injection, and then its shorter forms. A second pause ends with the first."""
        yield full
        if full.event not in ABSENCE_EVENTS or any(each.event is full.event for each in earlier):
            return
        for absence in self.play((*earlier, full)):
            if absence.event is full.event:
                yield from (with_length(full, seconds) for seconds in shorter_lengths(absence))
                if (quick := with_quick_failures(full, absence)) is not None:
                    yield from self._with_shorter_lengths(earlier, quick)

    def log_after(self, earlier: InjectionList) -> RuleLog | None:
        """Return the call's log with these injections, which lists the later injection points."""
        if self._listed is None or self._listed[0] != earlier:
            script = self._script.with_injections(self._index, earlier)
            up_to_call = evolve(script, entries=script.entries[: self._index + 1])
            self._listed = earlier, log_of_last_call(self._runs.machine, up_to_call)
        return self._listed[1]


def possible_injections(log: RuleLog) -> Iterator[Injection]:
    """Yield what the search could inject after the last injection of a call."""
    if log.place_list is not None:
        for at_one_point in log.place_list.injections():
            yield from at_one_point
        yield from log.place_list.delays()
        yield from log.place_list.late_writes()
    if log.clients is not None:
        for choice in log.clients.choices:
            yield from map(choice.turn_of, choice.others)
        for point in log.clients.points:
            yield from interruptions_at(point, log.clients)


def _cut_off_length(injections: InjectionList) -> float:
    # A run has at most one cut-off.
    return sum(each.place.pause for each in injections if each.event is Interruption.CUT_OFF)


def _without_cut_off_length(injections: InjectionList) -> InjectionList:
    return tuple(with_length(e, 0) if e.event is Interruption.CUT_OFF else e for e in injections)


def _repeated_points(clients: ClientLog | None) -> set[Place]:
    """Return the injection points in a client's loop, but for iterations 1, 2 and the last."""
    if clients is None:
        return set()
    lines = group_by(clients.points, lambda each: (each.place.call, each.place.when, each.stack))
    visits = (list(dict.fromkeys(each.place for each in points)) for points in lines.values())
    return {*points[2:-1] for points in visits}
