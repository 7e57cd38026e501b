"""Says why the table of ``check`` assumes another start-up than the default for a workload."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from wavetank.checks.scripted_pods import declares_startup
from wavetank.invariants.plurals import abbreviate_names
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.startup_times import UNOBSERVED, startups_of
from wavetank.manifests.inventory.workloads import Workload
from wavetank.model.api.meta import key_of
from wavetank.model.grouping import group_pairs
from wavetank.search.assumptions.durations import (
    longest_startup,
    short_name,
)

OBSERVED = "start-up is as long as in the dump"
SHORTENED = "start-up is shortened, because a liveness or startup probe restarts a slower start"


class AssumedStartup(NamedTuple):
    """The ``reason`` for the longest start-up of a ``workload``, and its ``seconds``."""

    reason: str
    workload: str
    seconds: int


def assumed_startups(
    manifests: Manifests, workloads: Iterable[Workload]
) -> Iterator[AssumedStartup]:
    """Yield the start-ups that a dump or a probe decides. A declared one is not assumed."""
    observed = startups_of(manifests)
    for workload in workloads:
        is_declared = all(declares_startup(workload, each) for each in workload.spec.containers)
        if is_declared or workload.spec.restart_policy != "Always":
            continue
        key = key_of(workload.template_of)
        seconds = longest_startup(workload.spec, observed.get(key, UNOBSERVED))
        if seconds < observed.get(key, UNOBSERVED).seconds:
            yield AssumedStartup(SHORTENED, short_name(key), seconds)
        elif observed.get(key, UNOBSERVED) != UNOBSERVED:
            yield AssumedStartup(OBSERVED, short_name(key), seconds)


def describe_startups(startups: Iterable[AssumedStartup]) -> Iterator[str]:
    """Yield a line for each reason, which names the workloads."""
    names = group_pairs((e.reason, f"{e.workload} {e.seconds} s") for e in dict.fromkeys(startups))
    return (f"{reason}: {abbreviate_names(each)}" for reason, each in names.items())
