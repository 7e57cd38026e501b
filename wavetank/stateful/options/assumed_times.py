"""The times that a plain test's claims about requests are judged with, unless it declares them."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Any

from attrs import evolve, fields

from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.manifests.inventory.workloads import POD_SOURCE_KINDS
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.endpoint_lag import DEFAULT_ENDPOINT_LAG
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.durations import workload_keys
from wavetank.model.machines.behaviour import ANY_WORKLOAD
from wavetank.model.services.load_balancer import MIN_HEALTH_CHECK_SECONDS
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions, AssumptionSpace
from wavetank.search.assumptions.durations import ENDPOINTS, LOAD_BALANCER, STARTUP

STARTUP_BEYOND_LAG = 3
"""The seconds by which a start-up outlasts the endpoint lag.

A shorter one would hide a missing readiness probe. A long one would fail deadlines that a quick
server meets.
"""

_MEANINGS = {
    STARTUP: "a container listens {} s after its start",
    ENDPOINTS: "an endpoint change reaches the proxies after {} s",
    LOAD_BALANCER: "a load balancer drops a node after {} s",
}

_LAG_KEY = f"{ENDPOINTS} {ANY_WORKLOAD}"


def assumed_times(space: AssumptionSpace, end: ControlPlane) -> Assumptions:
    """Return a value for each undeclared time of a run with this ``end``, or else ``LUCKIEST``."""
    ranges = space.ranges
    chosen = {}
    if ranges.endpoints is not None and ranges.endpoints.is_declared:
        lag = ranges.endpoints.most
    else:
        lag = chosen[_LAG_KEY] = DEFAULT_ENDPOINT_LAG
        if ranges.load_balancer is not None and not ranges.load_balancer.is_declared:
            chosen[f"{LOAD_BALANCER} {ANY_WORKLOAD}"] = MIN_HEALTH_CHECK_SECONDS
    if not _cluster(space.config).durations:
        seconds = max(lag, DEFAULT_ENDPOINT_LAG) + STARTUP_BEYOND_LAG
        for key, own in ranges.by_workload.items():
            startup = own.get(STARTUP)
            if startup is None or startup.is_declared or startup.least == startup.most:
                continue
            if key != ANY_WORKLOAD or _has_other_workloads(end, ranges.by_workload):
                for part in ranges.keys_of(key, STARTUP):
                    chosen[f"{STARTUP} {part}"] = min(seconds, startup.most)
    return Assumptions(chosen=FrozenMap(chosen), closes_ports=any(space.undeclared_servers()))


def _has_other_workloads(end: ControlPlane, known: Collection[str]) -> bool:
    """Return whether the test has applied a workload that is not known, or a controller has."""
    applied = (each for each in end.config.edits if each.kind in POD_SOURCE_KINDS)
    if any(key_of(each) not in known for each in applied):
        return True
    return any(set(workload_keys(pod)).isdisjoint(known) for pod in end.stored_objects("Pod"))


def settling_seconds(assumptions: Assumptions) -> int:
    """Return by how much the assumptions can delay the last effect of a change to the pods."""
    return sum(_seconds_by_duration(assumptions).values())


def without_each(assumptions: Assumptions) -> Iterator[Assumptions]:
    """Yield the assumptions without the closed ports, and without each duration but the lag."""
    if assumptions.closes_ports:
        yield evolve(assumptions, closes_ports=False)
    for name in _seconds_by_duration(assumptions):
        if name != ENDPOINTS:
            others = {k: n for k, n in assumptions.chosen.items() if not k.startswith(f"{name} ")}
            yield evolve(assumptions, chosen=FrozenMap(others))


def with_times(config: Any, space: AssumptionSpace, assumptions: Assumptions) -> Any:
    """Return the configuration at the end of a run, as it would be under the assumptions.

    It keeps the objects that the test has applied, and the limits that its calls have raised.
    """
    instant = _cluster(space.config_under(LUCKIEST))
    timed = _cluster(space.config_under(assumptions))
    names = (each.name for each in fields(KubeConfig))
    changes = {n: getattr(timed, n) for n in names if getattr(timed, n) != getattr(instant, n)}
    if _LAG_KEY in assumptions.chosen:  # it has no range if the test applies the first Service
        changes["endpoint_lag"] = assumptions.chosen[_LAG_KEY]
    return with_cluster_config(config, **changes)


def describe_times(assumptions: Assumptions) -> Iterator[str]:
    """Yield a line for each assumed duration, which says how to declare another."""
    for name, seconds in _seconds_by_duration(assumptions).items():
        meaning = _MEANINGS[name].format(seconds)
        yield f'{meaning}; declare your own time as durations={{"{name}": SECONDS}}'


def summarize_times(assumptions: Assumptions) -> str:
    """Return a phrase such as ``startup 5 s, endpoints 2 s``."""
    phrases = [f"{name} {n} s" for name, n in _seconds_by_duration(assumptions).items()]
    if assumptions.closes_ports:
        phrases.append("ports that close at SIGTERM")
    return ", ".join(phrases)


def _seconds_by_duration(assumptions: Assumptions) -> dict[str, int]:
    longest: dict[str, int] = {}
    for key, seconds in assumptions.chosen.items():
        name = key.partition(" ")[0]
        longest[name] = max(seconds, longest.get(name, 0))
    return longest


def _cluster(config: Any) -> KubeConfig:
    cluster = cluster_config(config)
    assert cluster is not None
    return cluster
