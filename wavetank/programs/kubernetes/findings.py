"""Turns an alarm into a finding: it must repeat, and is then shrunk and recorded as a trace."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence

from attrs import evolve, frozen

from wavetank.core.traces.record import build_trace
from wavetank.core.traces.trace import Trace
from wavetank.invariants.checker import Checker
from wavetank.invariants.served.final_state import (
    cluster_outcome,
    describe_final_differences,
    widen_expectation,
)
from wavetank.model.api.json_text import to_canonical_json
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.real_components import CompareReleases
from wavetank.programs.kubernetes.component import CannotJudge
from wavetank.programs.kubernetes.invariants import known_bug_of
from wavetank.programs.kubernetes.recovery import to_replayable_model_run
from wavetank.programs.kubernetes.releases import KubernetesRelease
from wavetank.programs.kubernetes.run import INITIAL_CLOCK_OFFSET_S, RealRun
from wavetank.programs.kubernetes.trials import Trial, run_trial
from wavetank.search.scenarios.shrink import simpler_scenarios

REPEATS, MIN_REPEATS = 5, 2
"""A trial with an alarm is played this often in all, and the alarm must occur in so many plays."""

MAX_SHRINK_RUNS = 40

REFERENCE_RELEASE_RUNS = 4
"""Plays on the other release, from which a comparison learns what varies by chance."""

DRIVER_NAME = "hunt --real"

_NAMES_AND_NUMBERS = re.compile(r"(?<=Pod )\S+|(?<=pod )\S+|\S*[\d/]\S*|s\b")


@frozen
class FindingSignature:
    """What the alarms of one finding have in common.

    - ``release``, ``invariant``: what is violated, and where.
    - ``bug``: the catalogued bug that explains it, or "".
    - ``component``, ``symptom``: otherwise the real component, and the evidence without names.
    """

    release: str
    invariant: str
    bug: str = ""
    component: str = ""
    symptom: str = ""

    @classmethod
    def of(cls, run: RealRun) -> FindingSignature:
        """Return the cause of a run's violation."""
        finding, version = run.findings[0], run.release.version
        if bug := known_bug_of(run):
            return cls(version, finding.invariant.name, bug)
        symptom = " ".join(_NAMES_AND_NUMBERS.sub("", finding.evidence[0]).split())
        return cls(version, finding.invariant.name, "", run.config.real_components[0], symptom)


@frozen
class RealFinding:
    """A violation that repeats.

    - ``trial``, ``trace``: the shrunk trial, and one of its runs.
    - ``repeats``: in how many of ``REPEATS`` plays of that trial it occurred.
    - ``elsewhere``: that number for each other release.
    """

    cause: FindingSignature
    trial: Trial
    trace: Trace
    repeats: int
    elsewhere: tuple[tuple[str, int], ...] = ()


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
        expected, end = cluster_outcome(first.state), max(first.state.clock, second.state.clock)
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

    def finding(self, trial: Trial, run: RealRun, enough: Callable[[], bool]) -> RealFinding | None:
        """Repeat and shrink a trial whose ``run`` has an alarm. Return None if it does not repeat.

        ``enough`` ends the shrinking early.
        """
        cause = FindingSignature.of(run)
        runs = [run, *self._recurrences(trial, cause, run.release, REPEATS - 1)]
        if len(runs) < MIN_REPEATS:
            return None
        simpler = self._shrunk(trial, cause, run.release, enough)
        again = [] if simpler is trial else self._recurrences(simpler, cause, run.release, REPEATS)
        if len(again) >= max(MIN_REPEATS, len(runs) - 1):
            trial, runs = simpler, again
        others = () if cause.invariant.startswith("releases_") else self.releases
        elsewhere = tuple(
            (each.version, len(self._recurrences(trial, cause, each, REPEATS)))
            for each in others
            if each != run.release
        )
        shortest = min(runs, key=lambda each: len(each.actions))
        return RealFinding(
            cause, trial, build_violation_trace(trial, shortest), len(runs), elsewhere
        )

    def _recurrences(
        self, trial: Trial, cause: FindingSignature, release: KubernetesRelease, plays: int
    ) -> list[RealRun]:
        """Return those of some plays on a release that have an alarm of this kind."""
        is_comparison = cause.invariant.startswith("releases_")
        judge = self if is_comparison else evolve(self, releases=(release,))
        wanted, found = evolve(cause, release=release.version), []
        for _ in range(plays):
            try:
                run = judge.runs(trial)[-1]
            except (CannotJudge, ValueError):  # or the API server rejects the simpler cluster
                continue
            if run.findings and FindingSignature.of(run) == wanted:
                found.append(run)
        return found

    def _shrunk(
        self,
        trial: Trial,
        cause: FindingSignature,
        release: KubernetesRelease,
        enough: Callable[[], bool],
    ) -> Trial:
        tried: set[str] = set()
        while True:
            for candidate, change in _simpler_trials(trial):
                if len(tried) >= MAX_SHRINK_RUNS or enough():
                    return trial
                if change not in tried:
                    tried.add(change)
                    if self._recurrences(candidate, cause, release, 1):
                        trial = candidate
                        break
            else:
                return trial


def _simpler_trials(trial: Trial) -> Iterator[tuple[Trial, str]]:
    """Yield each trial with one thing less, and a name for that change."""
    for name in trial.components[1:]:
        yield evolve(trial, components=_without_name(name, trial.components)), f"real {name}"
    if trial.in_bursts or trial.phase != INITIAL_CLOCK_OFFSET_S:
        yield evolve(trial, in_bursts=False, phase=INITIAL_CLOCK_OFFSET_S), "timing"
    for scenario, change in simpler_scenarios(trial.scenario):
        yield evolve(trial, scenario=scenario), change


def _without_name(name: str, names: Sequence[str]) -> tuple[str, ...]:
    return tuple(each for each in names if each != name)


def build_violation_trace(trial: Trial, run: RealRun) -> Trace:
    """Return the trace of a violation. It replays without the programs, and names its trial."""
    trace = build_trace(to_replayable_model_run(run), None, DRIVER_NAME, None)
    origin = {"kubernetes": run.release.version, "trial": trial.to_json()}
    return evolve(trace, made_by={**trace.made_by, **origin})
