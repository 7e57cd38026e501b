"""Reads what a dump records about each container: restarts, probe failures, memory and start-up.

The sources are pod statuses, the kubelet's ``Unhealthy`` Events and PodMetrics. Events and metrics
are not validated when they are read, so a malformed value in one counts as absent. Ages are
measured from the dump's latest timestamp, and never from the clock.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from wavetank.manifests import Manifests
from wavetank.manifests.inventory.startup_times import MAX_PROBED_SECONDS, startups_by_pod
from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.event import Event
from wavetank.model.api.meta import condition, is_deleting, key_of
from wavetank.model.api.pod import READY, Container, Pod, is_terminal
from wavetank.model.api.quantity import try_parse_quantity
from wavetank.model.api.times import parse_time
from wavetank.model.grouping import group_by, group_pairs
from wavetank.model.kubelet.probes import probes_by_name
from wavetank.model.machines.container import containers_and_sidecars
from wavetank.model.values import frozen

POD_METRICS_KIND = "PodMetrics.metrics.k8s.io"

REBOOT_SECONDS = 600
"""A container that starts this near to a sign of its node's reboot started with the node."""

_LOST_WITH_NODE = ("Unknown", "ContainerStatusUnknown")
"""The reasons of a run whose end the container runtime did not see."""

_COMBINED_PREFIX = "(combined from similar events): "
"""The kubelet counts in one Event the messages that vary, after the first nine."""

TIMES_OUT = "times out"
IS_REFUSED = "is refused"

_PROBE_FAILURE = re.compile(r"(Liveness|Readiness|Startup) probe (failed|errored)")
"""Matches the messages of ``prober.probe`` (pkg/kubelet/prober/prober.go)."""

_TIMEOUT = re.compile(
    r"deadline exceeded|DeadlineExceeded|Client\.Timeout|timed out|timeout:|(i/o|handshake) timeout"
)
_HTTP_STATUS = re.compile(r"statuscode: (\d{3})\b")


@frozen
class ProbeFailures:
    """One Event about a failing probe, or the sum of several.

    - ``probe``: ``startup``, ``liveness`` or ``readiness``.
    - ``how``: such as ``times out``. The probe's output is left out, since it may hold a secret.
    - ``count``, ``first``, ``last``: how often it failed, and when, if the Event says that.
    """

    probe: str
    how: str
    count: int
    first: int | None
    last: int | None


def totals_by_probe(failures: Iterable[ProbeFailures]) -> Iterator[ProbeFailures]:
    """Yield the sum of each probe's Events, with its commonest way to fail."""
    for probe, events in group_by(failures, lambda each: each.probe).items():
        counts: Counter[str] = Counter()
        for each in events:
            counts[each.how] += each.count
        first = min(filter(None, (each.first for each in events)), default=None)
        last = max(filter(None, (each.last for each in events)), default=None)
        yield ProbeFailures(probe, counts.most_common(1)[0][0], counts.total(), first, last)


@frozen
class ContainerHistory:
    """The record of one long-running ``container`` of a ``pod``.

    - ``failures``: those of its probes.
    - ``memory``: the bytes that it uses, or 0 without PodMetrics.
    - ``startup``: the seconds until its pod was ready, if the dump shows them.
    - ``node_changed``: when its node's readiness last changed.
    - ``now``: the time of the dump.
    - ``reboots``: the other signs of when its node rebooted. A quick reboot keeps a node ready.
    """

    pod: Pod
    container: Container
    status: ContainerStatus
    failures: tuple[ProbeFailures, ...]
    memory: int
    startup: int | None
    node_changed: int | None
    now: int
    reboots: tuple[int, ...] = ()

    @property
    def started_at(self) -> int | None:
        """When the container's present run began."""
        running = self.status.state.running
        return None if running is None else running.started_at

    @property
    def follows_reboot(self) -> bool:
        """Whether the container's last run ended with its node, or while that was coming up."""
        last = self.status.last_state.terminated
        if last is not None and last.reason in _LOST_WITH_NODE:
            return True
        if (started := self.started_at) is None:
            return False
        created = self.pod.metadata.creation_timestamp
        times = filter(None, (self.node_changed, *self.reboots))
        return any(created < each and abs(started - each) <= REBOOT_SECONDS for each in times)

    def is_during_startup(self, failures: ProbeFailures) -> bool:
        """Return whether these failures ended with its start-up, in which probes normally fail."""
        if failures.last is None or self.started_at is None:
            return failures.probe != "liveness" and failures.how != TIMES_OUT
        if self.startup is None:
            return failures.last <= self.started_at + MAX_PROBED_SECONDS
        return failures.last <= (self.pod.status.ready_since or self.started_at + self.startup)


def container_histories(manifests: Manifests) -> Iterator[ContainerHistory]:
    """Yield the containers of the pods that are meant to keep running, so not those of Jobs."""
    pods = [
        pod
        for pod in manifests.of_kind(Pod.kind)
        if pod.spec.restart_policy == "Always" and not (is_terminal(pod) or is_deleting(pod))
    ]
    if not any(pod.status.container_statuses for pod in pods):
        return
    events = group_by(
        (each for each in manifests.of_kind(Event.kind) if each.reason == "Unhealthy"),
        lambda each: f"{each.metadata.namespace}/{each.involved_object.name}",
    )
    usage = dict(_memory_usage(manifests))
    startups = startups_by_pod(manifests.objects)
    node_changes = {
        node.metadata.name: ready.last_transition_time
        for node in manifests.of_kind("Node")
        if (ready := condition(node.status.conditions, READY)) is not None
    }
    reboots = group_pairs(set(_reboots(manifests)))
    now = max(filter(None, _timestamps(manifests)), default=0)
    for pod in pods:
        statuses = {each.name: each for each in _statuses_of(pod)}
        for container in containers_and_sidecars(pod.spec):
            if container.name in statuses:
                yield ContainerHistory(
                    pod,
                    container,
                    statuses[container.name],
                    tuple(_probe_failures(pod, container, events.get(key_of(pod), ()))),
                    usage.get((key_of(pod), container.name), 0),
                    startups.get(key_of(pod)),
                    node_changes.get(pod.spec.node_name),
                    now,
                    tuple(sorted(reboots.get(pod.spec.node_name, ()))),
                )


def _reboots(manifests: Manifests) -> Iterator[tuple[str, int]]:
    """Yield a node and a time for each Event of a reboot, and each container that ended in one."""
    for event in manifests.of_kind(Event.kind):
        if event.reason == "Rebooted" and (seen := _last_seen(event)):
            yield event.involved_object.name, seen
    for pod in manifests.of_kind(Pod.kind):
        for status in _statuses_of(pod):
            last = status.last_state.terminated
            if last is not None and last.reason in _LOST_WITH_NODE and last.finished_at:
                yield pod.spec.node_name, last.finished_at


def _statuses_of(pod: Pod) -> tuple[ContainerStatus, ...]:
    return (*pod.status.init_container_statuses, *pod.status.container_statuses)


def _field(data: Any, *path: str) -> Any:
    """Return a nested field, or None if it is missing or its parent is no object."""
    for key in path:
        data = data.get(key) if isinstance(data, Mapping) else None
    return data


def _time(value: Any) -> int | None:
    return parse_time(value) if isinstance(value, str) else None


def _last_seen(event: Event) -> int | None:
    series = _field(event.rest, "series", "lastObservedTime")
    return _time(series or event.rest.get("lastTimestamp") or event.rest.get("eventTime"))


def _timestamps(manifests: Manifests) -> Iterator[int | None]:
    """Yield times that had passed when the dump was taken."""
    yield from (each.metadata.creation_timestamp for each in manifests.objects)
    yield from map(_last_seen, manifests.of_kind(Event.kind))
    for resource in manifests.resources:
        if resource.qualified_kind == POD_METRICS_KIND:
            yield _time(resource.data.get("timestamp"))
    for obj in (*manifests.of_kind("Node"), *manifests.of_kind(Pod.kind)):
        for each in obj.status.conditions:
            yield _time(each.rest.get("lastHeartbeatTime")) or each.last_transition_time


def _memory_usage(manifests: Manifests) -> Iterator[tuple[tuple[str, str], int]]:
    """Yield the key of a pod and the name of a container, with the bytes that this uses."""
    for resource in manifests.resources:
        containers = resource.data.get("containers")
        if resource.qualified_kind == POD_METRICS_KIND and isinstance(containers, list):
            for each in containers:
                used = try_parse_quantity(_field(each, "usage", "memory")) or 0
                yield (f"{resource.namespace}/{resource.name}", str(_field(each, "name"))), used


def _probe_failures(
    pod: Pod, container: Container, events: Sequence[Event]
) -> Iterator[ProbeFailures]:
    """Yield the failures of a container's probes, given the Events about pods of that name."""
    for event in events:
        about = event.involved_object
        found = _PROBE_FAILURE.match(event.message.removeprefix(_COMBINED_PREFIX))
        if found is None or (about.uid and pod.metadata.uid and about.uid != pod.metadata.uid):
            continue  # a StatefulSet reuses the names of its pods
        probe = found[1].lower()
        probed = [e.name for e in containers_and_sidecars(pod.spec) if probe in probes_by_name(e)]
        is_named = str(about.rest.get("fieldPath")).endswith(f"{{{container.name}}}")
        if probed == [container.name] or (is_named and container.name in probed):
            repeats = _field(event.rest, "series", "count")
            yield ProbeFailures(
                probe,
                _describe_failure(event.message),
                max(event.count, repeats if isinstance(repeats, int) else 1),
                _time(event.rest.get("firstTimestamp") or event.rest.get("eventTime")),
                _last_seen(event),
            )


def _describe_failure(message: str) -> str:
    if status := _HTTP_STATUS.search(message):
        return f"gets HTTP status {status[1]}"
    if "connection refused" in message.lower():
        return IS_REFUSED
    return TIMES_OUT if _TIMEOUT.search(message) else "fails"
