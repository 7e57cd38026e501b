"""The behaviour that ``Durations`` give a container, before any declaration changes it."""

from __future__ import annotations

import re
from collections.abc import Mapping

from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.container_scripts import ignores_sigterm
from wavetank.model.kubelet.hooks import POST_START, PRE_STOP, read_hook
from wavetank.model.kubelet.probes import startup_probe
from wavetank.model.machines.behaviour import (
    ANY_WORKLOAD,
    EARLY_PHASE,
    LATE_PHASE,
    Behaviour,
    Durations,
)
from wavetank.model.machines.container import (
    EXIT_CODES_ANNOTATION,
    NEVER_EXITS,
    ContainerRun,
    containers_and_sidecars,
)
from wavetank.model.machines.machine import Machine
from wavetank.model.machines.shell import UNKNOWN_DURATION

_SHORT_HASH_SUFFIX = re.compile(r"-[01]")
_SCHEDULED_TIME_SUFFIX = re.compile(r"-\d{1,10}$")
"""What a CronJob adds to its own name to name a Job."""


USUAL_CREATION_SECONDS = 3
MAX_CREATION_SECONDS = 4
"""With the image present, real nodes took 1.2 to 3.9 s to start a new pod's first container."""

SLOWEST_START = FrozenMap(
    {ANY_WORKLOAD: Durations(creation=MAX_CREATION_SECONDS, probe_phase=LATE_PHASE)}
)
"""The ``KubeConfig.durations`` with which scripted containers become ready last."""

LATER_START_SECONDS = 1
"""How long a container's start takes if its pod's sandbox exists."""


def durations_of_pod(machine: Machine, pod: Pod) -> Durations | None:
    """Return the durations of a pod, or None if its workload has none."""
    keys = (*workload_keys(pod), ANY_WORKLOAD) if machine.durations else ()
    found = next((machine.durations[key] for key in keys if key in machine.durations), None)
    if found is None or not found.slow_pod or found.slow_pod == key_of(pod):
        return found
    creation, startup, shutdown, run = found.of_peers
    return evolve(found, creation=creation, startup=startup, shutdown=shutdown, run=run)


def creation_seconds(machine: Machine, pod: Pod, now: int, *, is_first: bool) -> int:
    """Return how long the runtime takes to start a container, for the first with its sandbox."""
    durations = durations_of_pod(machine, pod)
    if durations is None or now < durations.startup_from:
        return 0
    return durations.creation if is_first else min(durations.creation, LATER_START_SECONDS)


def behaviour_from_durations(machine: Machine, pod: Pod, run: ContainerRun) -> Behaviour | None:
    """Return the behaviour of a container that has just started, or None if the drivers choose."""
    durations = durations_of_pod(machine, pod)
    containers = (*pod.spec.init_containers, *pod.spec.containers)
    if durations is None or any(each.image in machine.bad_images for each in containers):
        return None
    startup, shutdown = durations.containers.get(run.name, (durations.startup, durations.shutdown))
    stopping = Behaviour(stops_in=shutdown, accepts_after_sigterm=durations.accepts_after_sigterm)
    has_faulty_script = run.is_precise and any(
        read_hook(each, POST_START, run.hook_config).fails or ignores_sigterm(pod.spec, each)
        for each in containers
    )
    if pod.spec.restart_policy != "Always":
        never_exits = pod.metadata.annotations.get(EXIT_CODES_ANNOTATION) == NEVER_EXITS
        if never_exits or not (durations.run or durations.shutdown or has_faulty_script):
            return None
        ends_after = durations.run or None if run.stage == "main" else None
        return evolve(stopping, ends_after=ends_after, exit_code=run.ends_with or 0)
    is_timed = (run.started_at or 0) >= durations.startup_from
    startup = startup if is_timed else 0
    delays = (_has_probe_delay(each, durations.probe_phase) for each in containers)
    waits_for_probes = is_timed and durations.obeys_probe_delays and any(delays)
    takes_time = (is_timed and durations.startup) or durations.shutdown or waits_for_probes
    is_instant = not (takes_time or has_faulty_script)
    if is_instant and _has_equal_pre_stop_hooks(pod):
        return None
    if durations.fits_probes:
        name = former_name(durations.known_startups, pod.spec, run.name)
        known = durations.known_startups.get(name, 0)
        limits = (max(n, known) for each in containers for n in startup_limits(each))
        startup = min((startup, *limits))
    return evolve(stopping, opens_after=startup)


def former_name(startups: Mapping[str, int], spec: PodSpec, name: str) -> str:
    """Return the name under which a container's start-up is known.

    A first container with a new name is taken for the slowest container that the pod no longer has.
    """
    if name in startups or name != spec.containers[0].name:
        return name
    gone = startups.keys() - {each.name for each in (*spec.init_containers, *spec.containers)}
    return max(sorted(gone), key=startups.__getitem__, default=name)


def only_probes_take_time(machine: Machine, pod: Pod) -> bool:
    """Return whether a pod waits for its probes, but has no start-up and no shutdown."""
    durations = durations_of_pod(machine, pod) or Durations()
    return durations.obeys_probe_delays and not (durations.startup or durations.shutdown)


def _has_probe_delay(container: Container, phase: str) -> bool:
    """Return whether probes keep the container unready for a while, even if it listens at once."""
    if phase != EARLY_PHASE and startup_probe(container):
        return True
    probes = filter(None, (startup_probe(container), container.readiness_probe))
    return any(each.initial_delay_seconds or each.success_threshold > 1 for each in probes)


def _has_equal_pre_stop_hooks(pod: Pod) -> bool:
    """Return whether the pod's containers may stop together, as those without a behaviour do."""
    hooks = [read_hook(each, PRE_STOP) for each in containers_and_sidecars(pod.spec)]
    may_differ = hooks[1:] and any(UNKNOWN_DURATION in each.unread for each in hooks)
    return len({each.seconds for each in hooks}) == 1 and not may_differ


def workload_keys(pod: Pod) -> tuple[str, ...]:
    """Return the keys that a pod's workload may have: its owner's, and that of the owner's owner.

    A kubelet sees only the pod, so it derives the second from the name of the first. A ReplicaSet
    with a short hash has no key of its own, because ``api-1`` may name another workload.
    """
    owner = controller_of(pod)
    meta = pod.metadata
    names = [meta.name if owner is None else owner.name]
    if owner is not None and owner.kind == "ReplicaSet":
        suffix = f"-{meta.labels.get('pod-template-hash')}"
        stem = owner.name.removesuffix(suffix)
        names = [stem] if _SHORT_HASH_SUFFIX.fullmatch(suffix) else [*names, stem]
    elif owner is not None and owner.kind == "Job":
        names.append(_SCHEDULED_TIME_SUFFIX.sub("", owner.name))
    return tuple(f"{meta.namespace}/{name}" for name in names)


def startup_limits(container: Container) -> tuple[int, ...]:
    """Return the longest start-up that a container's probes do not restart; () for no limit."""
    probe = startup_probe(container) or container.liveness_probe
    if probe is None:
        return ()
    return (probe.initial_delay_seconds + probe.period_seconds * (probe.failure_threshold - 1),)
