"""Separates a pod's start-up from a later recovery: a condition keeps only its last transition."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from statistics import median_low
from typing import Any, NamedTuple

from wavetank.model.api.meta import condition, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.times import parse_time
from wavetank.model.controllers.deployment_conditions import NEW_RS_AVAILABLE_REASON

REPORT_SECONDS = 2
"""How much later than its probe a pod may seem ready: the kubelet's report, and rounding."""

OUTLIER_FACTOR = 3
OUTLIER_SECONDS = 30
"""An outlier exceeds this multiple of the median by this many seconds."""

RESTART_SECONDS = 180
"""``OUTLIER_SECONDS`` for a restarted container, which may first have to recover its data."""


class TimedPod(NamedTuple):
    """A ``pod``, the time at which its last container ``started``, and when it became ``ready``.

    ``doubt`` says why that was a recovery and not its start-up, or is "".
    """

    pod: Pod
    started: int
    ready: int
    doubt: str = ""

    @property
    def seconds(self) -> int:
        return self.ready - self.started

    @property
    def restarted(self) -> set[str]:
        """The containers that have restarted."""
        return {each.name for each in self.pod.status.container_statuses if each.restart_count}

    @property
    def images(self) -> list[str]:
        return [each.image for each in self.pod.spec.containers]


def rollout_ends(objects: Iterable[Any]) -> Iterator[tuple[str, int]]:
    """Yield the key of each Deployment whose last rollout is complete, and the time of that.

    All its pods were available then. Scaling, and pods that fail or are replaced, do not update the
    condition (``syncRolloutStatus`` in ``pkg/controller/deployment/progress.go``).
    """
    for each in (obj for obj in objects if obj.kind == "Deployment"):
        found = condition(each.status.conditions, "Progressing")
        if found is not None and found.reason == NEW_RS_AVAILABLE_REASON:
            yield key_of(each), parse_time(str(found.rest.get("lastUpdateTime", ""))) or 0


def with_doubts(pods: Sequence[TimedPod], rollout_end: int) -> list[TimedPod]:
    """Return the pods of one workload, with a doubt for each that has recovered."""
    pods = [each._replace(doubt=_recorded_recovery(each, rollout_end)) for each in pods]
    siblings = [each for each in pods if not each.doubt]
    return [each._replace(doubt=each.doubt or _as_outlier(each, siblings)) for each in pods]


def _recorded_recovery(timed: TimedPod, rollout_end: int) -> str:
    for sidecar in timed.pod.status.init_container_statuses:
        run = sidecar.state.running
        if run is not None and timed.started < (run.started_at or 0) <= timed.ready:
            return f"its sidecar {sidecar.name} restarted in that time"
    # A rollout does not wait for a terminating pod.
    if timed.started < rollout_end < timed.ready - REPORT_SECONDS and not is_deleting(timed.pod):
        return f"its rollout was complete after {rollout_end - timed.started:,} s"
    return ""


def _as_outlier(timed: TimedPod, siblings: Sequence[TimedPod]) -> str:
    """Compare a time with the median, which is slow if most pods are.

    A pod in which another container has restarted shows only the start-up of that container.
    """
    usual = median_low(
        each.seconds
        for each in siblings
        if each.images == timed.images and each.restarted <= timed.restarted
    )
    margin = RESTART_SECONDS if timed.restarted else OUTLIER_SECONDS
    if timed.seconds > OUTLIER_FACTOR * usual + margin:
        return f"other pods took {usual:,} s, so this was probably a recovery"
    return ""
