"""Measures how near a run is to violating a claim.

A claim with a deadline has an exact measure: the time that is left. Any other claim is a function
that only returns true or false, so the pods that differ from the start stand in for its distance.
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import StrEnum

from wavetank.core.runs.fair_schedule import FINAL_TIME_JUMP_SECONDS
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.manifests.inventory.workloads import ROLLING_UPDATE_KINDS
from wavetank.model.api.pod import Pod
from wavetank.model.api.untyped_fields import nested_object
from wavetank.model.apiserver.admission.quota_usage import parse_quota_entries
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.search.timelines.target import TimelineTarget

type Score = tuple[int, int]
"""A count and the seconds for which it has held, or minus the time left and the time used.

Greater is nearer.
"""

type Scores = dict[str, Score]
"""The present scores, by a :class:`Measure` or by ``deadline`` and a claim's name."""

NEAR_SHARE = 0.25
"""The part of a deadline that a run must use for a few changes to have a chance of missing it."""


class Measure(StrEnum):
    """What a climb can maximize."""

    DEADLINE = "deadline"
    MISSING_PODS = "missing pods"
    EXTRA_PODS = "extra pods"
    PENDING_PODS = "pending pods"
    FAILED_ATTEMPTS = "failed attempts of Jobs"
    USED_QUOTA = "used quota"


def is_deadline(measure: str) -> bool:
    """Return whether a key of ``Scores`` is the deadline of a claim."""
    return measure.startswith(Measure.DEADLINE)


def is_within_reach(measure: str, score: Score) -> bool:
    """Return whether a score is that of a deadline of which a run has used a good part."""
    overdue, used = score
    return is_deadline(measure) and used >= NEAR_SHARE * (used - overdue)


class Meter:
    """Measures one run, which is at its start. ``nearest`` has the greatest scores so far."""

    def __init__(self, subject: TimelineTarget, measures: tuple[Measure, ...]) -> None:
        self._subject = subject
        self._of_pods = [each for each in measures if each is not Measure.DEADLINE]
        self._usual = self._counts()
        self._last: Scores = {}
        self.nearest: Scores = {}

    def observe_wait(self, seconds: int) -> tuple[Scores, Scores]:
        """Return the scores before and after a wait that is about to begin."""
        seconds = seconds if seconds < FINAL_TIME_JUMP_SECONDS else 0
        clock = control_plane_of(self._subject.run.state).clock
        before: Scores = {}
        after: Scores = {}
        for claim, deadline in self._subject.open_deadlines().items():
            name = f"{Measure.DEADLINE} {claim}"
            _, used = self._last.get(name, (0, 0))
            before[name] = clock - deadline, used
            after[name] = clock + seconds - deadline, used + seconds
        for measure, count in self._counts().items():
            if (value := count - self._usual[measure]) > 0:
                last_value, held = self._last.get(measure, (0, 0))
                held = held if value == last_value else 0
                before[measure] = value, held
                after[measure] = value, held + seconds
        self._last = after
        for name, score in after.items():
            self.nearest[name] = max(self.nearest.get(name, score), score)
        return before, after

    def _counts(self) -> dict[Measure, int]:
        plane = control_plane_of(self._subject.run.state)
        return {each: _count(plane, each) for each in self._of_pods}


def _percentages_used(plane: ControlPlane) -> Iterator[int]:
    """Yield the part that is in use of each limit of each ResourceQuota."""
    for quota in plane.objects("ResourceQuota"):
        used = parse_quota_entries(nested_object(quota.status.rest, "used"))
        for name, limit in parse_quota_entries(nested_object(quota.status.rest, "hard")).items():
            yield 100 * used.get(name, 0) // max(limit, 1)


def _count(plane: ControlPlane, measure: Measure) -> int:
    if measure is Measure.MISSING_PODS:
        servers = (each for kind in ROLLING_UPDATE_KINDS for each in plane.objects(kind))
        return -sum(len(plane.serving_pods(each)) for each in servers)
    if measure is Measure.FAILED_ATTEMPTS:
        return sum(job.status.failed or 0 for job in plane.objects("Job"))
    if measure is Measure.USED_QUOTA:
        return max(_percentages_used(plane), default=0)
    phase = "Running" if measure is Measure.EXTRA_PODS else "Pending"
    return sum(pod.status.phase == phase for pod in plane.objects(Pod))
