"""Turns an alarm into a finding: it must repeat, and is then shrunk and recorded as a trace.

The search loop calls these stages through the strategy in ``hunt.py``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING

from attrs import evolve, frozen

from wavetank.core.traces.record import build_trace
from wavetank.core.traces.trace import Trace
from wavetank.invariants.checker import Checker
from wavetank.invariants.served.final_state import cluster_outcome
from wavetank.invariants.served.state_comparison import (
    describe_final_differences,
    widen_expectation,
)
from wavetank.model.api.json_text import to_canonical_json
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.real_components import CompareReleases
from wavetank.programs.kubernetes.causes import alarm_cause, unlabelled_cause
from wavetank.programs.kubernetes.component import CannotJudge
from wavetank.programs.kubernetes.invariants import known_bug_of
from wavetank.programs.kubernetes.recovery import to_replayable_model_run
from wavetank.programs.kubernetes.releases import KubernetesRelease
from wavetank.programs.kubernetes.run import INITIAL_CLOCK_OFFSET_S, RealRun
from wavetank.programs.kubernetes.trials import Trial, run_trial
from wavetank.programs.kubernetes.triggers import cluster_words, trigger_words
from wavetank.search.scenarios.shrink import simpler_scenarios
from wavetank.search.shrinker import shrink_greedily

if TYPE_CHECKING:
    from wavetank.search.causes import Cause

REPEATS = 5
MIN_REPEATS = 2
"""The total number of runs of a trial with an alarm, and how many must reproduce the alarm."""

RELIABLE_REPEATS = 10
"""The plays in a row that must have an alarm before its trigger, and no race, is its cause."""

MAX_SHRINK_RUNS = 80

REFERENCE_RELEASE_RUNS = 4
"""Plays on the other release, from which a comparison learns what varies by chance."""

DRIVER_NAME = "hunt --real"

_PASSIVE_COMMANDS = ("settle", "work", "wait", "jump", "timer", "order")


@frozen
class Alarm:
    """A violation in a ``trial``: its ``cause``, and the ``runs`` of that trial that have it.

    ``elsewhere`` has the number of such runs for each other release. ``is_cut_short`` says
    that shrinking ended before it had tried everything.
    """

    cause: Cause
    trial: Trial
    runs: tuple[RealRun, ...]
    elsewhere: tuple[tuple[str, int], ...] = ()
    is_cut_short: bool = False

    @classmethod
    def of(cls, trial: Trial, runs: Sequence[RealRun]) -> Alarm:
        """Return the alarm of runs that fail in one way. Its trigger is what they all have."""
        words = frozenset.intersection(*(trigger_words(run, run.commands) for run in runs))
        trigger = tuple(sorted(words or cluster_words(trial.scenario.recipe)))
        return cls(evolve(alarm_cause(runs[0]), trigger=trigger), trial, tuple(runs))

    def to_finding(self) -> RealFinding:
        """Return the alarm as plain data, with the trace of its shortest run."""
        trace = build_violation_trace(self.trial, min(self.runs, key=lambda run: len(run.actions)))
        counts = len(self.runs), self.elsewhere
        return RealFinding(self.cause, self.trial, trace, *counts, self.is_cut_short)


@frozen
class RealFinding:
    """A violation that repeats.

    - ``trial``, ``trace``: the shrunk trial, and one of its runs.
    - ``repeats``: in how many of ``REPEATS`` plays of that trial it occurred.
    - ``elsewhere``: that number for each other release.
    - ``is_cut_short``: shrinking ended early, so the trigger may have more than is needed.
    """

    cause: Cause
    trial: Trial
    trace: Trace
    repeats: int
    elsewhere: tuple[tuple[str, int], ...] = ()
    is_cut_short: bool = False


@frozen
class TrialRunner:
    """Plays trials on one release, or on two, whose final states it also compares."""

    checker: Checker[ControlPlane]
    releases: tuple[KubernetesRelease, ...]

    def runs(self, trial: Trial) -> list[RealRun]:
        """Play a trial on each release. Raises :class:`CannotJudge`."""
        runs = [run_trial(trial, self.checker, each) for each in self.releases]
        if len(runs) == 2 and not any(each.findings for each in runs):
            runs[1] = self._compared(trial, *runs)
        return runs

    def _compared(self, trial: Trial, first: RealRun, second: RealRun) -> RealRun:
        """Return a run on the second release, with a violation if the first never ends so."""
        expected = cluster_outcome(first.state)
        end = max(first.state.clock, second.state.clock)
        for attempt in range(REFERENCE_RELEASE_RUNS):
            if not any(describe_final_differences(expected, cluster_outcome(second.state))):
                return second
            if second.state.clock < end:
                second = run_trial(trial, self.checker, second.release, until=end)
            # The first play may have ended earlier, so the second one replaces it.
            again = cluster_outcome(run_trial(trial, self.checker, first.release, until=end).state)
            expected = widen_expectation(expected, again) if attempt else again
        second.attempt(CompareReleases(first.release.version, to_canonical_json(expected)))
        return second

    def repeat(self, alarm: Alarm) -> Alarm | None:
        """Play an alarm's trial again. Return it with those runs, or None if it does not repeat."""
        again = self._recurrences(alarm.trial, alarm.cause, alarm.runs[0].release, REPEATS - 1)
        runs = (*alarm.runs, *again)
        return Alarm.of(alarm.trial, runs) if len(runs) >= MIN_REPEATS else None

    def shrink(self, alarm: Alarm, should_stop: Callable[[], bool]) -> Alarm:
        """Return the alarm with a simpler trial, if that repeats about as often.

        Its trigger gains no word, so that it is recognised in the trial that it came from.
        """
        cause = alarm.cause
        release = alarm.runs[0].release
        attempted: set[str] = set()
        is_cut_short = False

        def recurrences(trial: Trial, plays: int) -> list[RealRun]:
            runs = self._recurrences(trial, cause, release, plays)
            return [run for run in runs if trigger_words(run, run.commands) <= {*cause.trigger}]

        def reproduce(trial: Trial) -> Trial | None:
            if (key := trial.to_json()) in attempted:
                return None
            attempted.add(key)
            return trial if recurrences(trial, 1) else None

        def is_over() -> bool:
            nonlocal is_cut_short
            is_cut_short = should_stop() or len(attempted) >= MAX_SHRINK_RUNS
            return is_cut_short

        def candidates(trial: Trial) -> Iterator[tuple[Trial, str]]:
            if trial is alarm.trial and (played := _without_unplayed_commands(alarm)):
                yield played, "unplayed commands"
            yield from _simpler_trials(trial)

        simpler = list(shrink_greedily(alarm.trial, candidates, reproduce, is_over))
        while simpler:  # a simplification may have succeeded by chance
            again = recurrences(simpler[-1], REPEATS)
            if len(again) >= max(MIN_REPEATS, len(alarm.runs) - 1):
                return evolve(Alarm.of(simpler[-1], again), is_cut_short=is_cut_short)
            simpler = simpler[: len(simpler) // 2]
            is_cut_short = True
        return evolve(alarm, is_cut_short=is_cut_short)

    def is_intermittent(self, alarm: Alarm) -> bool:
        """Return whether some play of an alarm's trial lacks it, so that it depends on a race."""
        trial = alarm.trial
        release = alarm.runs[0].release
        return not all(
            self._recurrences(trial, alarm.cause, release, 1) for _ in range(RELIABLE_REPEATS)
        )

    def needs_its_script(self, alarm: Alarm) -> bool:
        """Return whether an alarm always recurs, but never if its trial only lets the cluster work.

        One that depends on a race proves nothing by being absent from a few control runs.
        """
        scenario = alarm.trial.scenario
        release = alarm.runs[0].release
        script = tuple(each for each in scenario.script if each.split()[0] in _PASSIVE_COMMANDS)
        control = evolve(alarm.trial, scenario=evolve(scenario, script=script))
        return all(
            not self._recurrences(control, alarm.cause, release, 1)
            and self._recurrences(alarm.trial, alarm.cause, release, 1)
            for _ in range(REPEATS)
        )

    def with_other_releases(self, alarm: Alarm) -> Alarm:
        """Return the alarm with how often its trial has it on the other release."""
        cause = alarm.cause
        trial = alarm.trial
        others = () if cause.invariant.startswith("releases_") else self.releases
        elsewhere = tuple(
            (each.version, len(self._recurrences(trial, cause, each, REPEATS)))
            for each in others
            if each != alarm.runs[0].release
        )
        return evolve(alarm, elsewhere=elsewhere)

    def _recurrences(
        self, trial: Trial, cause: Cause, release: KubernetesRelease, plays: int
    ) -> list[RealRun]:
        """Play a trial several times on a release, and return the runs with this cause's alarm."""
        is_comparison = cause.invariant.startswith("releases_")
        runner = self if is_comparison else evolve(self, releases=(release,))
        wanted = evolve(cause, release=release.version, bug="", trigger=())
        found = []
        for _ in range(plays):
            try:
                run = runner.runs(trial)[-1]
            except CannotJudge, ValueError:  # or the API server rejects the simpler cluster
                continue
            violated = run.findings[0].invariant.name if run.findings else None
            if violated == wanted.invariant and unlabelled_cause(run) == wanted:
                found.append(run)
        return found


def _without_unplayed_commands(alarm: Alarm) -> Trial | None:
    """Return an alarm's trial without the commands after the violation, or None if it has none."""
    trial = alarm.trial
    script = alarm.trial.scenario.script
    played = max(len(run.commands) for run in alarm.runs) - trial.cluster().config.warm_up
    shorter = evolve(trial.scenario, script=script[: max(played, 0)])
    return evolve(trial, scenario=shorter) if shorter.script != script else None


def _simpler_trials(trial: Trial) -> Iterator[tuple[Trial, str]]:
    """Yield each trial with one thing less, and a name for that change.

    Removing a command gives each later one another attempt. So that this happens once, and not
    after each removal, a first sweep names the commands by their position alone.
    """
    for name in trial.components[1:]:
        yield evolve(trial, components=_without_name(name, trial.components)), f"real {name}"
    if trial.in_bursts or trial.phase != INITIAL_CLOCK_OFFSET_S:
        yield evolve(trial, in_bursts=False, phase=INITIAL_CLOCK_OFFSET_S), "timing"
    script = trial.scenario.script
    for index in reversed(range(len(script))):
        shorter = evolve(trial.scenario, script=script[:index] + script[index + 1 :])
        yield evolve(trial, scenario=shorter), f"command {index}"
    for scenario, change in simpler_scenarios(trial.scenario):
        yield evolve(trial, scenario=scenario), change


def _without_name(name: str, names: Sequence[str]) -> tuple[str, ...]:
    return tuple(each for each in names if each != name)


def build_violation_trace(trial: Trial, run: RealRun) -> Trace:
    """Return the trace of a violation. It replays without the programs, and names its trial."""
    trace = build_trace(to_replayable_model_run(run), None, DRIVER_NAME, None)
    origin = {"kubernetes": run.release.version, "trial": trial.to_json()}
    if trace.defect and not known_bug_of(run):
        origin["trigger"] = "other"
    return evolve(trace, made_by={**trace.made_by, **origin})
