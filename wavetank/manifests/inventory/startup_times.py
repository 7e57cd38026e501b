"""Reads from the pods of a dump how long each workload's containers took to become ready."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from wavetank.manifests import Manifests
from wavetank.model.api.meta import condition, controller_of
from wavetank.model.api.pod import READY, Container, Pod, Probe
from wavetank.model.controllers.new_replica_set import POD_TEMPLATE_HASH_LABEL
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.grouping import group_pairs
from wavetank.model.kubelet.durations import startup_limits
from wavetank.model.kubelet.hooks import POST_START, read_hook
from wavetank.model.kubelet.probes import probes_by_name, startup_probe
from wavetank.model.machines.container import containers_and_sidecars

DEFAULT_STARTUP_SECONDS = 30
"""The longest start-up that is assumed if nothing shows a longer one."""

MAX_PROBED_SECONDS = 600
"""The longest plausible wait for a readiness probe: the default ``progressDeadlineSeconds``."""

MAX_UNPROBED_SECONDS = 30
"""The longest plausible wait without one, for a ``postStart`` hook and the kubelet's report."""

REPORT_SECONDS = 2
"""How much later than its probe a pod may seem ready: the kubelet's report, and rounding."""


class ObservedStartup(NamedTuple):
    """What the pods of a dump show about the start-up of a workload.

    - ``seconds``: no container needed longer.
    - ``measured``: by name, the start-up of each container that may be the one whose probes failed
      until then. Other containers may have listened much earlier.
    - ``precision``: how much shorter a measured start-up may be, since probes are periodic.
    """

    seconds: int
    measured: FrozenMap[str, int] = FrozenMap()
    precision: int = 0


UNOBSERVED = ObservedStartup(DEFAULT_STARTUP_SECONDS)


def observed_startups(objects: Iterable[Any]) -> dict[str, ObservedStartup]:
    """Return the longest start-ups that pods show, by ``namespace/workload``.

    The workload is the pod's top-level owner, or the pod itself. A workload is left out if none of
    its pods has plausible times.
    """
    by_name = {(o.kind, o.metadata.namespace, o.metadata.name): o for o in objects}
    observed = group_pairs(
        (f"{pod.metadata.namespace}/{_workload_name(pod, by_name)}", _observe(pod, seconds))
        for pod in by_name.values()
        if isinstance(pod, Pod) and (seconds := startup_seconds(pod)) is not None
    )
    return {workload: _longest(startups) for workload, startups in observed.items()}


def startups_of(manifests: Manifests) -> dict[str, ObservedStartup]:
    """Return the start-ups that the manifests show, or the dump that they upgrade."""
    return observed_startups((*manifests.upgraded_objects, *manifests.objects))


def _longest(startups: Sequence[ObservedStartup]) -> ObservedStartup:
    times = group_pairs(pair for each in startups for pair in each.measured.items())
    return ObservedStartup(
        max(each.seconds for each in startups),
        FrozenMap({name: max(seconds) for name, seconds in times.items()}),
        max(each.precision for each in startups),
    )


def _observe(pod: Pod, seconds: int) -> ObservedStartup:
    """Return what it shows that a pod was ready this long after its last container started.

    With ``initialDelaySeconds: 60``, a pod that is ready after 65 s has passed its first probe, and
    may have listened at once. One that is ready after 90 s has failed a probe at about 80 s.
    """
    containers = containers_and_sidecars(pod.spec)
    if seconds <= max(map(_first_chance, containers)) + REPORT_SECONDS:
        return ObservedStartup(min(seconds, DEFAULT_STARTUP_SECONDS))
    # A sidecar has started before the main containers, so it is the last suspect.
    suspects = [*filter(_readiness_gates, pod.spec.containers)] or [
        each for each in containers if each.readiness_probe
    ]
    measured = {}
    precision = 0
    for container in suspects:
        probe = container.readiness_probe
        own = seconds - (probe.period_seconds * (probe.success_threshold - 1) if probe else 0)
        periods = sum(each.period_seconds for each in probes_by_name(container).values())
        survived = min((own, *startup_limits(container)))
        # Otherwise its liveness or startup probe has passed long before the pod was ready.
        if own <= survived + periods:
            measured[container.name] = survived
            precision = max(precision, *(e.period_seconds for e in _readiness_gates(container)))
    return ObservedStartup(max(measured.values(), default=seconds), FrozenMap(measured), precision)


def _readiness_gates(container: Container) -> list[Probe]:
    return [each for each in (startup_probe(container), container.readiness_probe) if each]


def _first_chance(container: Container) -> int:
    """Return the most seconds until a container that listens at once is ready."""
    seconds = read_hook(container, POST_START).seconds
    for probe in _readiness_gates(container):
        seconds = max(seconds, probe.initial_delay_seconds)
        seconds += probe.period_seconds * probe.success_threshold
    return seconds


def timed_pods(objects: Iterable[Any], workloads: Collection[str]) -> Iterator[Pod]:
    """Yield the pods that show a start-up of the workloads with these keys."""
    by_name = {(o.kind, o.metadata.namespace, o.metadata.name): o for o in objects}
    for pod in by_name.values():
        is_timed = isinstance(pod, Pod) and startup_seconds(pod) is not None
        if is_timed and f"{pod.metadata.namespace}/{_workload_name(pod, by_name)}" in workloads:
            yield pod


def startup_seconds(pod: Pod) -> int | None:
    """Return the seconds from the start of the pod's last container until it was ready.

    A condition keeps only its last transition, so a late one is a recovery and not the start-up. A
    readiness gate, or a node that was NotReady for a while, changes only Ready.
    Without a probe, a pod is Ready whether or not it listens, so its times say nothing.
    """
    containers = (*pod.spec.containers, *pod.spec.init_containers)
    if not any(each.readiness_probe or "startupProbe" in each.rest for each in containers):
        return None
    runs = [each.state.running for each in pod.status.container_statuses]
    starts = [run.started_at for run in runs if run is not None and run.started_at is not None]
    if not starts or len(starts) < len(runs):
        return None
    limit = max(map(_longest_plausible_startup, containers))
    for name in ("ContainersReady", READY):
        found = condition(pod.status.conditions, name)
        if found is not None and found.status == "True" and found.last_transition_time is not None:
            seconds = found.last_transition_time - max(starts)
            if 0 <= seconds <= limit:
                return seconds
    return None


def _longest_plausible_startup(container: Container) -> int:
    probe = container.readiness_probe
    seconds = probe.initial_delay_seconds + MAX_PROBED_SECONDS if probe else MAX_UNPROBED_SECONDS
    if startup := container.rest.get("startupProbe"):
        tries, period = startup.get("failureThreshold") or 3, startup.get("periodSeconds") or 10
        seconds += (startup.get("initialDelaySeconds") or 0) + tries * period
    return seconds


def _workload_name(pod: Pod, by_name: Mapping[tuple[str, str, str], Any]) -> str:
    owner, meta = controller_of(pod), pod.metadata
    if owner is None or owner.kind == "Node":
        return meta.name
    if owner.kind not in ("ReplicaSet", "Job"):
        return owner.name
    if (obj := by_name.get((owner.kind, meta.namespace, owner.name))) is not None:
        return (controller_of(obj) or owner).name
    return owner.name.removesuffix(f"-{meta.labels.get(POD_TEMPLATE_HASH_LABEL)}")
