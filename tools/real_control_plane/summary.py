"""Reduce the samples of a run to the gaps and failures of each probe."""

from __future__ import annotations

import statistics
from collections import defaultdict
from collections.abc import Collection, Sequence
from itertools import pairwise

from tools.real_control_plane.journal import OK, Sample
from tools.real_control_plane.recording import SLOW, UNANSWERED, Failure, Gap, Probe

SLOW_SECONDS = 2
GAP_SECONDS = {"write": 1, "heartbeat": 12}
OTHER_GAP_SECONDS = 3.5

LEAD_SECONDS = 2
"""A request that was sent so long before the first step may still be hit by it."""

TAIL_SECONDS = 1
"""A request that was sent so long before the end has had no time to be answered."""


def summarise(samples: Sequence[Sample], zero: float, end: float) -> dict[str, Probe]:
    """Return the probes that have a gap or a failure, with times since ``zero``."""
    writes = writes_between(samples, zero, end)
    groups = {
        "write@any": writes,
        "write@balancer": [write for write in writes if write.is_balanced],
    }
    for sample in sorted(samples, key=lambda each: each.probe):
        group = groups.setdefault(sample.probe, [])
        if zero - LEAD_SECONDS < sample.sent < end - TAIL_SECONDS:
            group.append(sample)
    probes = {}
    for name, group in groups.items():
        shortest = GAP_SECONDS.get(name.partition("@")[0], OTHER_GAP_SECONDS)
        probe = Probe(len(group), _gaps(group, zero, end, shortest), _failures(group, zero, end))
        if probe.gaps or probe.failures:
            probes[name] = probe
    return probes


def writes_between(samples: Sequence[Sample], zero: float, end: float) -> list[Sample]:
    return [each for each in samples if each.written and zero < each.sent < end - TAIL_SECONDS]


def count_lost(writes: Sequence[Sample], stored: Collection[str]) -> int:
    return sum(write.outcome == OK and write.written not in stored for write in writes)


def count_unacknowledged(writes: Sequence[Sample], stored: Collection[str]) -> int:
    return sum(write.outcome != OK and write.written in stored for write in writes)


def _gaps(samples: Sequence[Sample], zero: float, end: float, shortest: float) -> list[Gap]:
    successes = [each.done - zero for each in samples if each.outcome == OK and each.done > zero]
    times = [0, *sorted(successes), end - TAIL_SECONDS - zero]
    return [
        Gap(round(earlier, 1), round(later, 1))
        for earlier, later in pairwise(times)
        if later - earlier > shortest
    ]


def _failures(samples: Sequence[Sample], zero: float, end: float) -> dict[str, Failure]:
    def wait_of(sample: Sample) -> float:
        return (sample.done if sample.outcome else end) - sample.sent

    failed: dict[str, list[Sample]] = defaultdict(list)
    for sample in samples:
        if sample.outcome != OK:
            failed[sample.outcome or UNANSWERED].append(sample)
        elif wait_of(sample) > SLOW_SECONDS:
            failed[SLOW].append(sample)
    return {
        outcome: Failure(
            requests=len(group),
            first_sent=round(group[0].sent - zero, 1),
            last_sent=round(group[-1].sent - zero, 1),
            median_wait=round(statistics.median(map(wait_of, group)), 1),
        )
        for outcome, group in failed.items()
    }
