"""Finds the start-up and the endpoint delay beyond which a pass would turn into a failure.

A *candidate* is what a probe or a preStop sleep allows. The single disturbances that start or stop
the workload's pods are repeated with one second more, as a test that declares this time would play
them. If one fails, it is repeated at and below the candidate, to see that this is why it fails.
So the test holds only within a limit, but another timeline may fail below it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import product
from typing import Any, NamedTuple

from attrs import evolve

from wavetank.core.algorithms.round_robin import interleave
from wavetank.core.runs.fair_schedule import StepOrder
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.variants.convergence import NotConverged
from wavetank.engine.client import Client
from wavetank.engine.coverage import Limit
from wavetank.engine.thresholds import passes_up_to, with_seconds
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.manifests.inventory.startup_times import UNOBSERVED
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.grouping import group_by, group_pairs
from wavetank.model.kubelet.durations import startup_limits
from wavetank.model.kubelet.hooks import PRE_STOP, read_hook
from wavetank.model.kubelet.probes import startup_probe
from wavetank.model.machines.container import containers_and_sidecars
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX
from wavetank.search.assumptions.assumptions import LUCKIEST
from wavetank.search.assumptions.durations import ENDPOINTS, SHUTDOWN, STARTUP, Range
from wavetank.search.timelines.coverage import TimelineCoverage
from wavetank.search.timelines.playback import play_timeline
from wavetank.search.timelines.target import TimelineTarget
from wavetank.search.timelines.timeline import RuleChoice, Timeline

GENEROUS_SECONDS = {STARTUP: 300, ENDPOINTS: 30}
"""A limit is not worth a remark if it is above this, and above twice the assumed time."""

MAX_RUNS = 6
"""Most timelines with which one candidate is tried, and most calls of rules that are inspected."""

MAX_WORKLOADS = 10
"""Most workloads whose start-up is tried, and most preStop sleeps. The tightest come first."""


class _Candidate(NamedTuple):
    """The ``limit`` that a manifest suggests, the ``assumed`` seconds, and the duration's ``key``.

    The key is that of ``Assumptions.seconds``.
    """

    limit: Limit
    assumed: int
    key: str


class LimitSearch:
    """The search for the limits of a client that has passed the timelines ``played``."""

    def __init__(self, client: Client[Any], played: TimelineCoverage) -> None:
        self._client = client
        self._space = client.setups.space
        self._played = played

    def find(self, *, bisects: bool = False) -> Iterator[Limit]:
        """Yield the limits. With ``bisects``, also those of start-ups that no probe explains."""
        pods = group_pairs((self._workload_of(key_of(each)), each) for each in self._pods())
        startups = (self._startup_candidate(key, own) for key, own in pods.items())
        for each in sorted(filter(None, startups), key=_headroom)[:MAX_WORKLOADS]:
            runs = self._runs(STARTUP, [each.limit.workload])
            limit = self._confirm(each, runs) if each.limit.reason else None
            if limit := limit or (self._bisect(each, runs) if bisects else None):
                yield limit
        sleeps = group_pairs(pair for own in pods.items() for pair in self._sleeps(*own))
        for each in sorted(sleeps, key=_headroom)[:MAX_WORKLOADS]:
            if limit := self._confirm(each, self._runs(SHUTDOWN, sleeps[each])):
                yield limit
                return

    def _pods(self) -> list[Pod]:
        """Return the initial pods, and those after the calls of rules, which may change probes."""
        pods = list(control_plane_of(self._client.setups.under().start.state).objects("Pod"))

        def play_and_collect(timeline: Timeline, target: TimelineTarget) -> None:
            play_timeline(target, timeline)
            pods.extend(control_plane_of(target.run.state).objects("Pod"))

        timelines = dict.fromkeys(each for own in self._played.singles_of.values() for each in own)
        changing = [each for each in timelines if not pods or _kind_of(each)[0] is RuleChoice]
        for timeline in _varied(changing)[:MAX_RUNS]:
            self._client.play(partial(play_and_collect, timeline), StepCache(), LUCKIEST)
        return pods

    def _workload_of(self, pod_key: str) -> str:
        keys = (
            each for each in self._space.ranges.by_workload if f"{pod_key}-".startswith(f"{each}-")
        )
        return max(keys, key=len, default="")

    def _startup_candidate(self, workload: str, pods: Iterable[Pod]) -> _Candidate | None:
        """Return the tightest probe of a workload, or else a candidate without a reason."""
        ranges = self._space.ranges
        possible = ranges.by_workload.get(workload, {}).get(STARTUP)
        replaced = ranges.replaced.get(STARTUP, ())
        if possible is None or possible.is_declared or workload in replaced:
            return None
        generous = _generous(STARTUP, possible)
        # Beside a measured container, a tighter probe belongs to a container that is quicker.
        least = possible.most if ranges.observed.get(workload, UNOBSERVED).measured else 0
        found = []
        for container in {e: None for pod in pods for e in containers_and_sidecars(pod.spec)}:
            part = f"{workload}/{container.name}"
            is_separate = part in ranges.keys_of(workload, STARTUP)
            probe = "startup probe" if startup_probe(container) else "liveness probe"
            reason = f"its {probe} kills {f'container {container.name}' if is_separate else 'it'}"
            key = f"{STARTUP} {part if is_separate else workload}"
            for seconds in startup_limits(container):
                if least <= seconds <= generous and part not in replaced:
                    limit = Limit(STARTUP, workload, seconds, reason)
                    found.append(_Candidate(limit, possible.most, key))
        unexplained = Limit(STARTUP, workload, generous, "")
        return min(
            found,
            key=_headroom,
            default=_Candidate(unexplained, possible.most, f"{STARTUP} {workload}"),
        )

    def _sleeps(self, workload: str, pods: Iterable[Pod]) -> Iterator[tuple[_Candidate, str]]:
        """Yield how long each of the workload's containers outlives the deletion of its pod."""
        possible = self._space.ranges.endpoints
        shutdown = self._space.ranges.by_workload.get(workload, {}).get(SHUTDOWN, Range(0, 0))
        if possible is None or possible.is_declared:
            return
        for pod in pods:
            for container in pod.spec.containers:
                sleep = read_hook(container, PRE_STOP).seconds
                seconds = min(sleep + shutdown.least, pod.spec.termination_grace_period_seconds)
                if sleep and possible.most <= seconds <= _generous(ENDPOINTS, possible):
                    limit = Limit(ENDPOINTS, "", seconds, "a preStop sleep is too short")
                    yield _Candidate(limit, possible.most, ENDPOINTS), workload

    def _runs(self, duration: str, workloads: Sequence[str]) -> list[Timeline]:
        """Return single disturbances in which these workloads go through a duration, all slowly."""
        timelines = dict.fromkeys(
            timeline
            for peer, own in self._played.singles_of.items()
            if peer.duration == duration and self._workload_of(peer.name) in workloads
            for timeline in own
        )
        slow = [each for each in self._space.alternatives() if SHUTDOWN not in each.longest]
        runs = (
            evolve(timeline, assumptions=assumptions)
            for timeline, assumptions in product(timelines, slow)
            if not assumptions.leaders and (not assumptions.placement or _hits_nodes(timeline))
        )
        return _varied(runs)[:MAX_RUNS]

    def _confirm(self, candidate: _Candidate, runs: Iterable[Timeline]) -> Limit | None:
        """Return the limit if a run fails just above it, and passes at it or just below it."""
        limit = candidate.limit
        for run in runs:
            passes = partial(self._passes, run, candidate.key)
            if passes(limit.seconds + 1):
                continue
            closest = self._with_late_proxy(run) if limit.duration == ENDPOINTS else run
            if self._passes(closest, candidate.key, limit.seconds):
                return limit
            is_tie = limit.seconds > candidate.assumed and passes(limit.seconds - 1)
            return evolve(limit, is_exclusive=True) if is_tie else None
        return None

    def _with_late_proxy(self, run: Timeline) -> Timeline:
        """Make kube-proxy act last: an endpoint change in the second a sleep ends is a race."""
        plane = control_plane_of(self._client.setups.under(run.assumptions).start.state)
        proxy = next((each for each in plane.names if each.startswith(KUBE_PROXY_PREFIX)), "")
        return evolve(run, order=StepOrder(last=proxy))

    def _bisect(self, candidate: _Candidate, runs: Iterable[Timeline]) -> Limit | None:
        limit = candidate.limit
        for run in runs:
            passes = partial(self._passes, run, candidate.key)
            if limit.seconds > candidate.assumed and not passes(limit.seconds):
                seconds = passes_up_to(passes, candidate.assumed, limit.seconds)
                return evolve(limit, seconds=seconds, reason="a claim fails")
        return None

    def _passes(self, run: Timeline, key: str, seconds: int) -> bool:
        """Return whether the run passes with this duration, or is unplayable and shows nothing."""
        assumptions = with_seconds(run.assumptions, key, seconds)
        assumptions = evolve(assumptions, exact_startup=key.partition(" ")[2])
        play = partial(play_timeline, timeline=run)
        with suppress(NotConverged, *self._client.input_errors):
            return self._client.play(play, StepCache(), assumptions) is None
        return True


def _generous(duration: str, possible: Range) -> int:
    return max(GENEROUS_SECONDS[duration], 2 * possible.most)


def _headroom(candidate: _Candidate) -> int:
    return candidate.limit.seconds - candidate.assumed


def _kind_of(timeline: Timeline) -> tuple[type, str]:
    """Return the class of a single disturbance, and the name of the rule if it calls one."""
    disturbance = timeline.disturbances[0][1] if timeline.disturbances else None
    return type(disturbance), getattr(disturbance, "rule", "")


def _varied(timelines: Iterable[Timeline]) -> list[Timeline]:
    """Return the timelines with the first of each kind before the second of any."""
    return list(interleave(map(iter, group_by(timelines, _kind_of).values())))


def _hits_nodes(timeline: Timeline) -> bool:
    events = (*(each for _, each in timeline.disturbances), *timeline.injected())
    return any(hasattr(each, "node") or hasattr(each, "zone") for each in events)
